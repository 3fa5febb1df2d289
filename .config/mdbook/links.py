"""An mdBook preprocessor. The pages are written to be read in the repository, and this adapts their links to the site.

A file outside the book is not on the site, so its link leads to the repository. A link to the explorer or the guide
becomes relative, so that it works wherever the site is hosted.
"""

import json
import posixpath
import re
import sys

REPOSITORY = "https://github.com/ottla/ottla/blob/main/"
SITE = "https://ottla.github.io/ottla/"
# The target of [text](target), or of the definition [label]: target.
LINK = re.compile(r"(?<=\]\()[^)\s]+(?=\))|(?<=\]: )\.\./\S+")


def for_site(link, page):
    """Returns what `link` must be on the site. `page` is the path of its page, relative to docs/."""
    if link.startswith(SITE):
        return "../" * (page.count("/") + 1) + link.removeprefix(SITE)
    if re.match(r"[a-z]+:|#", link):
        return link

    target = posixpath.normpath(posixpath.join("docs", posixpath.dirname(page), link))
    if not target.startswith("docs/") or target == "docs/SUMMARY.md":
        return REPOSITORY + target
    return link.replace("README.md", "index.md")


def adapt(items):
    for item in items:
        chapter = item.get("Chapter") if isinstance(item, dict) else None
        if not chapter:
            continue

        if page := chapter["path"]:
            chapter["content"] = LINK.sub(lambda link, page=page: for_site(link[0], page), chapter["content"])
        adapt(chapter["sub_items"])


if __name__ == "__main__" and sys.argv[1:2] != ["supports"]:
    _, book = json.load(sys.stdin)
    adapt(book["items"])
    json.dump(book, sys.stdout)
