"""The intended differences from the newest release. Each function returns the reason for a difference, or None."""


def in_help(subject, line):
    return None


def in_case(case, old, new):
    return None
