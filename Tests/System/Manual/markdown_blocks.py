"""Reads the commands, files and URLs of a page.

- Commands stand in blocks marked `sh`. A command in any other kind of block is an error.
- A comment line `# On …` with an address moves the following commands to that machine. They begin on the server.
- A comment `# prints TEXT` after a command names what the command must print.
- A block of data whose first line is a comment with only a path is a file, which the later commands of the page find.
- The line `<!-- not run: REASON -->` exempts the next block. Commands in scripts/ build or install, and are left out too.
"""
import dataclasses
import re
from pathlib import Path

import machines

ROOT = Path(__file__).resolve().parents[3]
# Their reader is in a checkout, and may have no network.
CHECKOUT_PAGES = ("README.md", "getting-started.md")
DATA_LANGUAGES = ("text", "json", "json5", "ini", "m3u", "nginx", "python", "swift", "yaml")
FENCE = re.compile(r"\s*(?:```+|~~~+)\s*(\w*)")
COMMAND = re.compile(r"[\s>]*(\$ |scripts/|(freshet|sudo|swift|git|curl|ffmpeg|ffplay|vlc) [\w'\"-])")
NOT_RUN = re.compile(r"\s*<!-- not run: \S.* -->")
FILE_NAME = re.compile(r"(?://|#) ([\w/.-]+\.\w+)")
MACHINE = re.compile(r"On .*?(\d+\.\d+\.\d+\.\d+)")
HOSTS = "|".join(re.escape(host) for host in ("127.0.0.1", machines.SERVER, machines.SERVER_NAME))


class Failure(Exception):
    pass


@dataclasses.dataclass
class Command:
    line: str
    machine: str = machines.SERVER
    prints: str = ""


@dataclasses.dataclass
class Block:
    """One `sh` block, with the files that the page shows before it and the text between it and the next."""

    location: str
    is_in_checkout: bool
    commands: list[Command]
    files: dict[str, str]
    text_after: str = ""

    def urls(self, scheme: str) -> list[str]:
        """The server's URLs in the text after the block. `scheme` is a regular expression."""
        return list(dict.fromkeys(re.findall(rf"{scheme}://(?:{HOSTS})[^\s`)>]*", self.text_after)))

    def source(self) -> str:
        """The commands, and the content of the files that they name."""
        lines = "\n".join(command.line for command in self.commands)
        return "\n".join([lines, *(text for name, text in self.files.items() if name in lines)])


def read_commands(location: str, text: str) -> list[Command]:
    commands = []
    machine = machines.SERVER
    for row in text.replace("\\\n", "").splitlines():
        line, _, comment = (part.strip() for part in f" {row}".partition(" # "))
        if named := MACHINE.match(comment):
            machine = named[1]
            if machine not in machines.ADDRESSES:
                raise Failure(f"{location}: the test's network has no machine {machine}")
        if line:
            prints = comment.removeprefix("prints ") if comment.startswith("prints ") else ""
            commands.append(Command(line, machine, prints))
    return commands


def refuse_command(location: str, line: str) -> None:
    if COMMAND.match(line):
        raise Failure(f"{location}: this command would not be run; put it in a block marked `sh`")


def read_blocks(page: Path) -> list[Block]:
    """The blocks of the page that have commands to run."""
    blocks: list[Block] = []
    files: dict[str, str] = {}
    is_exempt = False
    rows = ((f"{page.name}:{number}", line) for number, line in enumerate(page.read_text("utf-8").splitlines(), 1))

    def read_body(may_have_commands: bool) -> str:
        body = ""
        for location, line in rows:
            if FENCE.match(line):
                return body
            if not may_have_commands:
                refuse_command(location, line)
            body += line + "\n"
        raise Failure(f"the last block of {page.name} is not closed")

    for location, line in rows:
        fence = FENCE.match(line)
        if not fence:
            if line.startswith(("    ", "\t", ">")):
                refuse_command(location, line)
            if blocks:
                blocks[-1].text_after += line + "\n"
        elif fence[1] == "sh" or is_exempt:
            body = read_body(may_have_commands=True)
            commands = [] if is_exempt else read_commands(location, body)
            commands = [command for command in commands if not command.line.startswith("scripts/")]
            blocks.append(Block(location, page.name in CHECKOUT_PAGES, commands, dict(files)))
        elif fence[1] in DATA_LANGUAGES:
            body = read_body(may_have_commands=False)
            if name := FILE_NAME.fullmatch(body.partition("\n")[0]):
                files[name[1]] = body
        else:
            raise Failure(f"{location}: mark the block `sh` if it holds commands, or else `text`")
        if line.strip():
            is_exempt = bool(NOT_RUN.match(line))
    if not blocks:
        raise Failure(f"{page.name} has no commands")
    return [block for block in blocks if block.commands]
