"""Cuts the power of nodes whose data is on real file systems, and slows down their flushes."""

import pytest

from harness import disks

MARKS = [pytest.mark.power_cuts, pytest.mark.soak, pytest.mark.needs("linux")]
NEEDS_DISKS = pytest.mark.needs("root", "mkfs.xfs", *disks.TOOLS)
