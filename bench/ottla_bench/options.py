"""The options that several subcommands share."""

import argparse
import functools
import pathlib

SHARED = {
    "rounds": {"type": int, "help": "rounds per variant"},
    "seconds": {"type": float, "help": "measured seconds per round"},
    "mib": {"type": float, "help": "MiB of records per round"},
    "warmup": {"type": float, "help": "seconds of unmeasured load that warm up a JVM"},
    "timeout": {"type": float, "help": "seconds to wait for a client or a cluster before the round fails"},
    "fresh": {"action": "store_true", "help": "skip the memory warm-up before each round"},
    "out": {"type": pathlib.Path, "help": "JSON file for all samples"},
}


def add_shared(parser, **defaults):
    """Adds the named options of SHARED, with the subcommand's own defaults."""
    for name, default in defaults.items():
        parser.add_argument(f"--{name}", default=default, **SHARED[name])


def add_selection(parser, flag, choices, default="all"):
    """Adds an option whose value becomes a list of `choices`."""
    parser.add_argument(
        flag,
        type=functools.partial(select, choices),
        default=default,
        metavar="NAME,...",
        help=f"any of: {', '.join(choices)}",
    )


def select(choices, text):
    """Expands comma-separated names. A name that is not a choice selects all choices that start with `name-`."""
    if text == "all":
        return list(choices)
    selected = []
    for name in text.split(","):
        if name in choices:
            selected.append(name)
        elif matches := [choice for choice in choices if choice.startswith(f"{name}-")]:
            selected += matches
        else:
            raise argparse.ArgumentTypeError(f"{name} is not one of {', '.join(choices)}")
    return list(dict.fromkeys(selected))


def integers(text):
    return [int(part) for part in text.split(",")]
