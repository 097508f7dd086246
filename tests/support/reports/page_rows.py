"""Reads the rows of a page as text."""

import html
import re

_ROW = re.compile(r'<details class="entry \w+" data-level=.*?</div></details>', re.DOTALL)


def list_rows(page: str) -> list[str]:
    """Return the text of each expanded row, with single spaces."""
    return list(map(get_text, _ROW.findall(page)))


def get_text(markup: str) -> str:
    """Return the text without tags, with single spaces."""
    return " ".join(html.unescape(re.sub("<[^>]*>", " ", markup.replace("<wbr>", ""))).split())
