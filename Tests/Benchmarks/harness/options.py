"""Parses a benchmark's command line."""
import sys
from collections.abc import Mapping
from typing import Any, NoReturn

Options = dict[str, Any]


def usage_error(message: str) -> NoReturn:
    """Prints the message and exits with status 2."""
    print(message, file=sys.stderr)
    sys.exit(2)


def parse_options(benchmark: str, defaults: Mapping[str, Any], words: list[str], help_text: str) -> Options:
    """The defaults, overridden by each `--NAME VALUE`. A value gets the type of its default. Exits after --help."""
    options = dict(defaults)
    remaining = list(words)
    while remaining:
        word = remaining.pop(0)
        if word in ("--help", "-h"):
            print(help_text)
            sys.exit(0)
        name = word.removeprefix("--")
        if name not in options or not remaining:
            usage_error(f"bench {benchmark}: there is no {word}; see scripts/bench {benchmark} --help")
        options[name] = type(defaults[name])(remaining.pop(0))
    return options
