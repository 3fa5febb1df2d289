"""An mdBook preprocessor. The pages are written to be read in the repository, and this adapts their links to the site.

A file outside the book is not on the site, so its link leads to the repository, or becomes a path if the repository has
no address. A link to the explorer or the guide becomes relative, so that it works wherever the site is hosted.
"""

import json
import pathlib
import posixpath
import re
import sys
import tomllib
from typing import Any

MANIFEST = pathlib.Path(__file__).resolve().parents[2] / "Cargo.toml"
REPOSITORY: str = tomllib.loads(MANIFEST.read_text())["workspace"]["package"]["repository"]
CONSOLE = "http://localhost:9080/"
LINK = re.compile(r"\[(?P<text>[^\[\]]*)\]\((?P<target>[^)\s]+)\)")
DEFINITION = re.compile(r"^\[([^\]]+)\]: (\S+)\n", re.MULTILINE)


def for_site(text: str, target: str, page: str) -> str:
    """Returns the Markdown of a link on the site. `page` is the path of its page, relative to docs/."""
    if target.startswith(CONSOLE):
        return f"[{text}]({'../' * (page.count('/') + 1)}{target.removeprefix(CONSOLE)})"
    if re.match(r"[a-z]+:|#", target):
        return f"[{text}]({target})"

    path = posixpath.normpath(posixpath.join("docs", posixpath.dirname(page), target))
    if path.startswith("docs/") and path != "docs/SUMMARY.md":
        return f"[{text}]({target.replace('README.md', 'index.md')})"
    if REPOSITORY:
        return f"[{text}]({REPOSITORY}/blob/main/{path})"
    return f"{text} (`{path.partition('#')[0]}` in the repository)"


def adapt_page(content: str, page: str) -> str:
    # Write [text][label] and [label] as [text](target), because a link without a target must change its text.
    definitions = DEFINITION.findall(content)
    content = DEFINITION.sub("", content)
    for label, target in definitions:
        content = content.replace(f"[{label}]", f"[{label}]({target})").replace(f"][{label}](", "](")

    return LINK.sub(lambda link: for_site(link["text"], link["target"], page), content)


def adapt(items: list[Any]) -> None:
    for item in items:
        chapter = item.get("Chapter") if isinstance(item, dict) else None
        if not chapter:
            continue

        if page := chapter["path"]:
            chapter["content"] = adapt_page(chapter["content"], page)
        adapt(chapter["sub_items"])


if __name__ == "__main__" and sys.argv[1:2] != ["supports"]:
    _, book = json.load(sys.stdin)
    adapt(book["items"])
    json.dump(book, sys.stdout)
