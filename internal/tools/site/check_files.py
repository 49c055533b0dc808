"""Fails if the built site lacks a file that a page links to. Zensical checks only pages, anchors and images."""

import re
import sys
from pathlib import Path

# A link within the site has no scheme, and so no colon. The match leaves out the link's anchor.
LINK = re.compile(r'<a href="([^"#:]+)["#]')

broken: list[str] = []
for page in sorted(Path(sys.argv[1]).rglob("index.html")):
    for link in sorted(set(LINK.findall(page.read_text()))):
        target = page.parent / link
        if not target.is_file() and not (target / "index.html").is_file():
            broken.append(f"{page} links to {link}, which is not in the site")
if broken:
    remedy = "Link to a file rather than a folder, and allow the file in exclude_docs of zensical.toml."
    sys.exit("\n".join([*broken, remedy]))
