"""An extension that makes Zensical read a page as GitHub does.

Zensical's own parser is older than CommonMark. It ends a numbered list at a block that is indented by three spaces,
does not recognize a fence with `title=FILE`, and gives repeated headings other anchors than GitHub gives them.
"""

import re
from html import escape
from itertools import pairwise
from typing import Any

from markdown import Extension, Markdown
from markdown.extensions.toc import nest_toc_tokens
from markdown_it import MarkdownIt
from markdown_it.token import Token
from pymdownx.highlight import Highlight


class GitHubMarkdown(Extension):
    def extendMarkdown(self, md: Markdown) -> None:
        parser = MarkdownIt("commonmark").enable(["table", "strikethrough"])
        parser.renderer.rules["fence"] = lambda tokens, index, *_: render_fence(tokens[index], Highlight(md))

        def convert(source: str) -> str:
            tokens = parser.parse(source)
            md.toc_tokens = nest_toc_tokens(add_anchors(tokens))
            return parser.renderer.render(tokens, parser.options, {})

        md.convert = convert


def add_anchors(tokens: list[Token]) -> list[dict[str, Any]]:
    """Gives each heading its anchor and a link to that anchor. Returns the headings for the table of contents."""
    headings: dict[str, dict[str, Any]] = {}
    for opening, inline in pairwise(tokens):
        if opening.type != "heading_open":
            continue
        text = "".join(part.content for part in inline.children if part.type in ("text", "code_inline"))
        first = re.sub(r"[^\w -]", "", text.lower()).replace(" ", "-")
        anchor = first
        repeats = 0
        while anchor in headings:
            repeats += 1
            anchor = f"{first}-{repeats}"
        opening.attrSet("id", anchor)
        permalink = f'<a class="headerlink" href="#{anchor}">&para;</a>'
        inline.children.append(Token("html_inline", "", 0, content=permalink))
        level = int(opening.tag[1])
        name = escape(text, quote=False)
        headings[anchor] = {"level": level, "id": anchor, "name": name, "html": name, "data-toc-label": ""}
    return list(headings.values())


def render_fence(fence: Token, highlighter: Highlight) -> str:
    language, _, options = fence.info.strip().partition(" ")
    if language == "mermaid":
        return f'<pre class="mermaid"><code>{escape(fence.content)}</code></pre>'
    title = re.search(r"title=(\S+)", options)
    return highlighter.highlight(fence.content, language or "text", title=title and title[1])
