"""Checks the documentation without building it: its links, its contents and its length.

The links include those in comments, which name a page by its path, and those in messages, alerts and web pages, which
name it as `ottla docs` does.
"""

import functools
import os
import pathlib
import re
import subprocess
import sys
from collections.abc import Iterator

ROOT = pathlib.Path(__file__).resolve().parent.parent
DOCS = ROOT / "docs"

# The pages about tasks must stay short enough to be read. Details belong in the reference.
TASK_SECTIONS = ["start", "develop", "test", "operate", "troubleshoot"]
MAX_TASK_WORDS = 25_000

CODE_BLOCK = re.compile(r"^ *```.*?^ *```", re.MULTILINE | re.DOTALL)
MARKDOWN_LINK = re.compile(r"(?:\]\(|^\[.*\]: )(?![a-z]+:)([^)\s]+)", re.MULTILINE)
PAGE_PATH = re.compile(r"(?<![\w/])docs/[\w/-]+\.md(?:#[\w-]+)?")
# A name with a directory, after the command, in a URL of the console, or in the web pages' `docsLink`.
PAGE_NAME = re.compile(r"""(?:ottla docs |:9080/docs/|docsLink\(["`])([\w-]+/[\w./-]*\w(?:#[\w-]+)?)""")
GUIDE_LINK = re.compile(r"localhost:9080/learn/([\w-]+)")
# These are not the project's, and a stranger could take them.
UNOWNED_ADDRESS = re.compile(r"(?:github\.com|ghcr\.io|docker\.io)[/:]ottla\b|ottla\.github\.io")
REPOSITORY_DEFINITION = re.compile(r"^repository = .*", re.MULTILINE)
# The tests of the manual have pages of their own, and names that must not be found.
INVENTED_LINKS = ["crates/apps/manual/src/tests.rs", "crates/apps/ottla/tests/client/docs.rs"]


def repository_texts():
    """Yields the path and the text of each file of the repository that is neither binary nor a symbolic link."""
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    for name in subprocess.check_output(command, cwd=ROOT, text=True).split("\0"):
        if (ROOT / name).is_symlink():
            continue

        try:
            yield ROOT / name, (ROOT / name).read_text()
        except OSError, UnicodeDecodeError:
            continue


@functools.cache
def anchors(page):
    """Returns the ids that GitHub and mdBook give to the headings of a page."""
    headings = re.findall(r"^#+ (.*)", CODE_BLOCK.sub("", page.read_text()), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def is_broken(link, directory, page=None):
    name, _, anchor = link.partition("#")
    target = pathlib.Path(os.path.normpath(directory / name)) if name else page
    if not target.exists():
        return True
    return bool(anchor) and target.suffix == ".md" and anchor not in anchors(target)


def is_in_manual(address: str) -> bool:
    name, _, anchor = address.partition("#")
    directory = ROOT if name.startswith("deploy/") else DOCS
    files = [file for file in (name, f"{name}.md", f"{name}/README.md") if (directory / file).is_file()]
    return any(not is_broken(f"{file}#{anchor}", directory) for file in files)


def is_in_guide(slug: str) -> bool:
    return f'slug: "{slug}"' in (ROOT / "web/src/pages/learn/chapters.ts").read_text()


def broken_links():
    for path, text in repository_texts():
        if path.relative_to(ROOT).as_posix() in INVENTED_LINKS:
            continue

        broken = [link for link in PAGE_PATH.findall(text) if is_broken(link, ROOT)]
        broken += [address for address in PAGE_NAME.findall(text) if not is_in_manual(address)]
        broken += [f"learn/{slug}" for slug in GUIDE_LINK.findall(text) if not is_in_guide(slug)]
        if path.suffix == ".md":
            links = MARKDOWN_LINK.findall(CODE_BLOCK.sub("", text))
            broken += [link for link in links if is_broken(link, path.parent, path)]

        for link in dict.fromkeys(broken):
            yield f"{path.relative_to(ROOT)}: the link to {link} is broken"


def unowned_addresses() -> Iterator[str]:
    for path, text in repository_texts():
        checked = REPOSITORY_DEFINITION.sub("", text) if path == ROOT / "Cargo.toml" else text
        for address in dict.fromkeys(UNOWNED_ADDRESS.findall(checked)):
            yield f"{path.relative_to(ROOT)} names {address}; only `repository` in Cargo.toml may have the address"


def unlisted_pages():
    summary = DOCS / "SUMMARY.md"
    listed = {DOCS / link for link in MARKDOWN_LINK.findall(summary.read_text())}
    for page in sorted(set(DOCS.rglob("*.md")) - listed - {summary}):
        yield f"{page.relative_to(ROOT)} is not in docs/SUMMARY.md, so the manual's contents would not have it"


def excess_length():
    pages = [page for section in TASK_SECTIONS for page in (DOCS / section).rglob("*.md")]
    words = sum(len(page.read_text().split()) for page in pages)
    if words > MAX_TASK_WORDS:
        yield f"the pages about tasks have {words:,} words; cut them to {MAX_TASK_WORDS:,}"


if __name__ == "__main__":
    problems = [*broken_links(), *unowned_addresses(), *unlisted_pages(), *excess_length()]
    sys.exit("\n".join(problems) or None)
