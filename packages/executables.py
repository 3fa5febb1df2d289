"""Reads from a binary on which systems it runs, so that a package claims no more than that."""

import re
import struct
import subprocess
from pathlib import Path
from typing import NamedTuple

ELF_64_LITTLE_ENDIAN = b"\x7fELF\x02\x01"
ELF_MACHINE_OFFSET = 18
ELF_MACHINES = {62: "x86_64", 183: "aarch64"}

MACH_O_64 = b"\xcf\xfa\xed\xfe"
MACH_O_HEADER = struct.Struct("<4xI8xI12x")
MACH_O_MACHINES = {0x01000007: "x86_64", 0x0100000C: "aarch64"}
# The load commands that name the oldest macOS, each with the offset of that version.
MACOS_VERSION_OFFSETS = {0x24: 8, 0x32: 12}

# The libraries of a Rust program that every system with a manylinux tag has (PEP 599).
SYSTEM_LIBRARY = re.compile(r"(ld-linux.*|lib(c|dl|gcc_s|m|pthread|rt|util))\.so\.\d+")
# The symbol versions that are not numbers, each with the minor version of glibc that introduced it.
NAMED_GLIBC_VERSIONS = {"ABI_DT_RELR": 36}
# Rust's standard library supports no older glibc, and Python's tags for ARM64 start at these versions.
OLDEST_GLIBC_MINOR = 17
OLDEST_MACOS = 11


class UnsupportedBinary(Exception):
    """No package can truthfully describe a binary."""


class Executable(NamedTuple):
    # Rust's name of the platform.
    target: str
    wheel_tags: tuple[str, ...]


def describe(path: Path) -> Executable:
    data = path.read_bytes()
    try:
        if data.startswith(ELF_64_LITTLE_ENDIAN):
            return describe_elf(path, data)
        if data.startswith(MACH_O_64):
            return describe_mach_o(path, data)
    except struct.error:
        raise UnsupportedBinary(f"{path} is truncated") from None
    raise UnsupportedBinary(f"{path} is not a 64-bit program for Linux or macOS")


def describe_elf(path: Path, data: bytes) -> Executable:
    [machine] = struct.unpack_from("<H", data, ELF_MACHINE_OFFSET)
    architecture = architecture_of(path, machine, ELF_MACHINES)

    command = ["readelf", "--dynamic", "--version-info", "--wide", str(path.resolve())]
    report = subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout
    libraries = re.findall(r"\(NEEDED\).*\[(.+)\]", report)
    if not libraries:
        return Executable(f"{architecture}-unknown-linux-musl", (f"musllinux_1_1_{architecture}",))

    for library in libraries:
        if not SYSTEM_LIBRARY.fullmatch(library):
            raise UnsupportedBinary(f"{path} needs {library}, but must be static or need only glibc")

    versions = re.findall(r"\bGLIBC_([\w.]+)", report)
    minor = max([OLDEST_GLIBC_MINOR, *(glibc_minor(path, version) for version in versions)])
    tags = [f"manylinux_2_{minor}_{architecture}"]
    if minor == OLDEST_GLIBC_MINOR:
        tags.append(f"manylinux2014_{architecture}")
    return Executable(f"{architecture}-unknown-linux-gnu", tuple(tags))


def glibc_minor(path: Path, version: str) -> int:
    if numbered := re.match(r"2\.(\d+)", version):
        return int(numbered[1])
    if version in NAMED_GLIBC_VERSIONS:
        return NAMED_GLIBC_VERSIONS[version]
    raise UnsupportedBinary(f"{path} needs GLIBC_{version}, which names no known release of glibc")


def describe_mach_o(path: Path, data: bytes) -> Executable:
    machine, command_count = MACH_O_HEADER.unpack_from(data)
    architecture = architecture_of(path, machine, MACH_O_MACHINES)

    position = MACH_O_HEADER.size
    for _ in range(command_count):
        command, size = struct.unpack_from("<II", data, position)
        if command in MACOS_VERSION_OFFSETS:
            patch, minor, major = struct.unpack_from("<BBH", data, position + MACOS_VERSION_OFFSETS[command])
            # pip knows only the major versions, so a binary for 12.3 is safe from 13 on.
            first_safe_major = max(major + 1 if minor or patch else major, OLDEST_MACOS)
            tag = f"macosx_{first_safe_major}_0_{architecture.replace('aarch64', 'arm64')}"
            return Executable(f"{architecture}-apple-darwin", (tag,))
        position += size

    raise UnsupportedBinary(f"{path} does not say which version of macOS it needs")


def architecture_of(path: Path, machine: int, known: dict[int, str]) -> str:
    if machine not in known:
        raise UnsupportedBinary(f"{path} is for neither x86-64 nor ARM64")
    return known[machine]
