"""The intended differences from the newest release. Each function returns the reason for a difference, or None."""

import dataclasses
import re

TREE_OPTIONS = "name|listen|wait-viewers|token|require-token|island|stripes|parity"
PLAYER = r"""player( +)fullscreen=false( +(restart|source)=('[^']*'|"[^"]*"|\S+))*"""
FORMER_PLAYER = r"exec-sink\1command='ffplay -loglevel error -autoexit -i -'"
OVERRIDDEN = r"freshet: warning: channel a: (name|reconnect) takes one value, so only the last counts\n"
MOVED = "relay lists and checks the options that it shares with its tree later than before"
# A pattern for the subject, one for an entry of its help that has come (+) or gone (-), and the reason.
HELP = [
    (".*", r"\+ --dry-run ", "--dry-run is new"),
    (".*", r"\+ --subtitles(-burn)? ", "the options for subtitles are new"),
    (r"watch|.*(watch|play)\.json5", r". --(play|player|fullscreen|tile|delay) ", "screens are in step"),
    ("watch", r". (DURATION |freshet .* --tile )", "screens are in step"),
    ("pipelines/watch.json5", r"- --(latency|ts-packets|tls-\w+) ", "the player's options take lines of this short help"),
    (".*", r"\+ --(segment-align|overwrite) ", "a recording has --segment-align, and record has --overwrite"),
    ("pipelines/record.json5", r"- --format NAME ", "the short help of record's file has one option too many for a screen"),
    (".*", r". dscp=N ", "dscp= also marks NACKs, retransmissions and a tree's traffic"),
    ("send", r". (--title|--start) ", "send has --title, and --start takes minutes and seconds"),
    (r".*\.json5", r"\+ --channel.title ", "the parts for channels get the title"),
    (r"channel-restream\.json5", r"- --multicast ", "the title takes a line of the short help of that part"),
    (".*", r". --(record\.)?transcode ", "--transcode auto matches all tracks of a playlist"),
    ("send", r". (INPUT|--latency) ", "send's help says that it receives a stream URL"),
    ("relay", rf"\+ (--({TREE_OPTIONS}) |freshet relay .* --name )", "relay has the options of a tree's source"),
    ("relay", r". --(to|announce|smoothing|children|token-file) ", "relay's help says how an option applies to its tree"),
    ("relay", r". (--latency|DURATION) ", MOVED),
]


def in_help(subject, line):
    return next((reason for name, entry, reason in HELP if re.fullmatch(name, subject) and re.match(entry, line)), None)


def in_case(case, old, new):
    if (plain := re.sub(r" +subtitles=auto", "", new.output)) != new.output:
        new = dataclasses.replace(new, output=plain)
        return "a film's subtitles are sent" if old == new else in_case(case, old, new)
    if case.subject == "channel" and (plain := re.sub(OVERRIDDEN, "", new.errors)) != new.errors:
        new = dataclasses.replace(new, errors=plain)
        return "a setting that tree or stay overrides gets a warning" if old == new else in_case(case, old, new)
    former = re.sub(PLAYER, FORMER_PLAYER, new.output)
    former = re.sub(r"(exec-sink .*?) +restart=true", r"\1", former)
    former = re.sub(r" +early=200ms", "", former)
    if former != new.output and re.search("watch|play", case.subject):
        new = dataclasses.replace(new, output=former)
        if "ffplay" in former:
            # The stage declares that it takes MPEG-TS, which a program cannot.
            old = dataclasses.replace(old, errors=re.sub(r".* the program gets RTP packets .*\n", "", old.errors))
        return "--play has a stage of its own, and --stay restarts a player" if old == new else in_case(case, old, new)
    plain = re.sub(r" +(fill-tracks=false|program=\S+)", "", new.output)
    if plain != new.output:
        new = dataclasses.replace(new, output=plain)
        reason = "a channel's title is its service name, and --transcode off adds no tracks to a playlist"
        return reason if old == new else in_case(case, old, new)
    new = dataclasses.replace(new, output=re.sub("require-token=(true|false)", "require-token=***", new.output))
    if old == new:
        return "the flag require-token is no longer masked as a secret"
    if case.subject == "send" and re.match(r"(?i)(rtp|rist|udp|freshet):", case.values("input")[0]):
        if reason := of_received_input(old, new):
            return reason
    if old == dataclasses.replace(new, errors=re.sub(r".* as fast as it can be read; .*\n", "", new.errors)):
        return "a file that is sent without pace gets a warning" if case.subject.endswith(".json5") else None
    if old.status != 2:
        return None
    if case.subject == "relay" and any(url.startswith("freshet:") for url in case.values("to")):
        return "relay sends to a coordinator's tree"
    if new.status == 2 and "must begin with" in old.errors and new.errors.replace("freshet://, ", "") == old.errors:
        return "a refused destination's message lists freshet://"
    # The same option is refused, and the message has further alternatives.
    if case.subject in ("send", "relay") and new.status == 2:
        added = r",? or (--name( NAME)?|a freshet:// URL as (--to|INPUT)|an rtp://, rist:// or freshet:// URL as INPUT)"
        if re.sub(added, "", new.errors) == re.sub(added, "", old.errors):
            return "a refusal also names the new uses of its option"
        if re.search("relay: --(latency|token-file|children) ", old.errors) and "relay: --" in new.errors:
            return MOVED
    return None


def later_stages(outcome):
    """The stages after the input, without the arguments that a received input changes."""
    stages = re.search(r"! (failover|transcode) .*", outcome.output)
    assert stages, outcome
    return re.sub(r"(?<=smooth) tree=true(?= !)| latency=300", "", stages[0])


def of_received_input(old, new):
    if "send cannot read from a relay tree" in old.errors:
        return "send reads a relay tree"
    if "is live, so it cannot be used with --loop or --start" in new.errors:
        return "send refuses --loop and --start with a stream URL before it opens that, and not after"
    if re.search("a (header|User-Agent) needs an HTTP", new.errors):
        return "send refuses --header and --user-agent with a stream URL in check too, and not only in a run"
    if "send: --latency needs" in old.errors:
        return "send's --latency applies to a received input"
    if old.status == new.status == 0 and later_stages(old) == later_stages(new):
        return "send receives a stream URL itself, takes its latency=, and does not smooth its MPEG-TS unasked"
    return None
