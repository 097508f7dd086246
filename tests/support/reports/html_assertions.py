"""Security and accessibility assertions shared by all HTML pages."""

import base64
import hashlib
import re
from html.parser import HTMLParser


class ParsedPage(HTMLParser):
    """Elements with their attributes, and the text of each script and style."""

    def __init__(self, text: str) -> None:
        super().__init__()
        self.elements: list[tuple[str, dict[str, str | None]]] = []
        self.inline: dict[str, str] = {}
        self._open = ""
        self.feed(text)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.elements.append((tag, dict(attrs)))
        self._open = tag

    def handle_data(self, data: str) -> None:
        if self._open in ("script", "style"):
            self.inline[self._open] = self.inline.get(self._open, "") + data

    def handle_endtag(self, tag: str) -> None:
        self._open = ""


def assert_strict_csp(page: ParsedPage) -> None:
    """Assert that the Content Security Policy allows only the page's inline style and script."""
    policy = next(a["content"] for tag, a in page.elements if tag == "meta" and "http-equiv" in a)
    assert policy is not None
    rules = dict(rule.strip().split(" ", 1) for rule in policy.split(";"))
    assert rules["default-src"] == rules["base-uri"] == rules["form-action"] == "'none'"
    for tag in ("script", "style"):
        digest = base64.b64encode(hashlib.sha256(page.inline[tag].encode()).digest()).decode()
        assert rules[f"{tag}-src"] == f"'sha256-{digest}'"


def assert_self_contained(page: ParsedPage) -> None:
    """Assert that no element loads a resource, has an event handler, or links outside the AWS console."""
    assert {tag for tag, _ in page.elements} <= {
        *(
            "html",
            "head",
            "meta",
            "title",
            "style",
            "body",
            "a",
            "header",
            "h1",
            "h2",
            "p",
            "time",
            "ul",
            "li",
        ),
        *(
            "b",
            "main",
            "form",
            "div",
            "wbr",
            "label",
            "input",
            "select",
            "option",
            "section",
            "table",
            "thead",
            "tr",
        ),
        *("th", "tbody", "td", "span", "code", "pre", "details", "summary", "footer", "script"),
        *("h3", "ol", "small", "figure", "figcaption", "svg", "g", "line", "rect", "text"),
    }
    for _, attributes in page.elements:
        assert not {"src", "srcset", "style", "background", "action", "data"} & attributes.keys()
        assert not [name for name in attributes if name.startswith("on")]
        assert re.match(r"#|https://[\w-]+\.console\.aws\.amazon\.com/", attributes.get("href") or "#")


def assert_accessible(page: ParsedPage) -> None:
    """Assert that fields have labels, table headers have a scope, and the language is declared."""
    labels = {a.get("for") for tag, a in page.elements if tag == "label"}
    fields = {a.get("id") for tag, a in page.elements if tag in ("input", "select")}
    assert labels == fields
    assert {a.get("scope") for tag, a in page.elements if tag == "th"} <= {"col", "row"}
    assert page.elements[0] == ("html", {"lang": "en"})
