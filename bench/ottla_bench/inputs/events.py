"""Keyed JSON records, which compress about as well as those of real applications."""

import json
import random

from ..machine import WORK_DIR

COUNT = 400_000
KEYS = 80_000
SEPARATOR = "\t"


def file():
    """Returns the path of a file that has the key and the value of one record on each line."""
    path = WORK_DIR / f"events-{COUNT}.txt"
    if not path.exists():
        generator = random.Random(1)
        path.write_text("".join(line(generator, number) for number in range(COUNT)))
    return path


def line(generator, number):
    account = f"account-{generator.randrange(KEYS)}"
    lines = [{"article": generator.randrange(5000), "cents": generator.randrange(20_000)} for _ in range(4)]
    event = {
        "event_id": generator.randbytes(16).hex(),
        "account": account,
        "status": generator.choice(("created", "confirmed", "shipped", "returned")),
        "created_ms": 1_700_000_000_000 + 7 * number,
        "lines": lines,
    }
    return f"{account}{SEPARATOR}{json.dumps(event)}\n"
