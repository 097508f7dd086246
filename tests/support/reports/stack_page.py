"""Reads a stack's page as a person does: its text, and the inputs that can be copied from it."""

import json
from html.parser import HTMLParser
from typing import Any


class StackPage(HTMLParser):
    """A parsed page.

    Attributes:
        text: The visible text, with single spaces.
        inputs: The `data-action` and the JSON of each input, in the page's order.
    """

    def __init__(self, body: bytes) -> None:
        super().__init__()
        self.html = body.decode()
        self.title = ""
        self.inputs: list[tuple[str, dict[str, Any]]] = []
        self._parts: list[str] = []
        self._tag = ""
        self._action = ""
        self.feed(self.html)
        self.text = " ".join("".join(self._parts).split())

    @property
    def actions(self) -> list[str]:
        return [action for action, _ in self.inputs]

    def list_inputs(self, action: str) -> list[dict[str, Any]]:
        return [fields for name, fields in self.inputs if name == action]

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self._tag = tag
        if tag == "pre" and ("class", "input") in attrs:
            self._action = dict(attrs)["data-action"] or ""

    def handle_data(self, data: str) -> None:
        if self._action:
            self.inputs.append((self._action, json.loads(data)))
        elif self._tag == "title":
            self.title = data
        elif self._tag != "style":
            self._parts.append(data)

    def handle_endtag(self, tag: str) -> None:
        self._tag = self._action = ""
