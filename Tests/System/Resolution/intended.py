"""The intended differences from the newest release. Each function returns the reason for a difference, or None."""

import dataclasses
import re

# A pattern for the subject, one for an entry of its help that has come (+) or gone (-), and the reason.
HELP = [
    (".*", r". --(no-)?overwrite ", "every command keeps a file that exists, unless it has --overwrite"),
    (r".*record.*", r"\+ (--start |freshet record .* --start )", "record has --start"),
    (".*", r"- DURATION .*(keep|rewind)|\+ DURATION (?!.*(keep|rewind))", "a limit of retention needs a clear unit"),
    (".*", r". --timeout ", "a source that is reopened has a timeout by default"),
    ("channel-media.json5", r"\+ --demux.reopens", "a source that is reopened has a timeout by default"),
    (r"(pipelines/)?seed(.json5)?", "- --verbose ", "the short help has one screen, and --overwrite takes a line"),
    ("pipelines/record.json5", "- --(streams|keep-size) ", "the short help has one screen, and --overwrite takes a line"),
]


def in_help(subject, line):
    return next((reason for name, entry, reason in HELP if re.fullmatch(name, subject) and re.match(entry, line)), None)


def in_case(case, old, new):
    if new.status == 2 and "keep can be for the cache or for the recording" in new.errors:
        return "beside a cache and a recording, keep needs cache-keep"
    if new.status == 2 and re.search("needs a unit|minutes or months", new.errors):
        return "a limit of retention needs a clear unit"
    if case.subject == "channel" and case.values("cache-keep"):
        return "a channel has cache-keep"
    if "record" in case.subject and case.values("start"):
        return "record has --start"
    if case.values("overwrite") and old.status == 2:
        return "every command has --overwrite"
    plain = dataclasses.replace(old, output=re.sub(r"(demux .*?) +timeout=(0|10)\b", r"\1", old.output))
    if plain == new and not case.values("timeout"):
        return "a source that is reopened has the stage's own timeout"
    return None
