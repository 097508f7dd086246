"""Reads the UI's pages and submits their forms through Flask's test client, as a browser would."""

from collections.abc import Callable, Sequence
from functools import cached_property
from typing import Any
from urllib.parse import urljoin

import pytest
from bs4 import BeautifulSoup, Tag
from flask import Flask
from werkzeug.test import TestResponse

from tests.support.cli.runner import invoke_cli_without_capsys

Fields = dict[str, list[str]]


def get_text(element: Tag) -> str:
    return " ".join(element.get_text().split())


class Browser:
    """Runs `driftwarden ui` with these arguments, but without a server or the thread that preloads.

    Attributes:
        start_path: The page that the printed link opens.
        pages: All that it has received.
    """

    def __init__(self, *arguments: str) -> None:
        self.pages: list[Page] = []
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr("driftwarden.cli.commands.ui.run.serve", self._sign_in)
            patch.setattr("driftwarden.cli.ui.workspace.Workspace.preload", lambda _: None)
            result = invoke_cli_without_capsys("ui", *arguments)
        assert result.status == 0, result.output

    def _sign_in(self, app: Flask, _listener: object, create_link: Callable[[], str], **_: object) -> None:
        link = create_link()
        self._client = app.test_client()
        self._origin = link.partition("/open/")[0]
        prefix, _slash, path = self._client.get(link).headers["Location"][1:].partition("/")
        self.root = f"{self._origin}/{prefix}"
        self.start_path = f"/{path}"

    def open(self, path: str) -> Page:
        return self.send("GET", self.root + path)

    def open_edit(self, finding_id: str) -> Page:
        return self.open(f"/edits/{finding_id}")

    def send(self, method: str, url: str, **options: Any) -> Page:
        headers = {"Origin": self._origin}
        response = self._client.open(url, method=method, headers=headers, **options)
        if location := response.headers.get("Location"):
            return self.send("GET", urljoin(url, location))
        self.pages.append(Page(self, response))
        return self.pages[-1]


class Page:
    """One response. Like a tab that stays open, it can submit its forms at any later time."""

    def __init__(self, browser: Browser, response: TestResponse) -> None:
        self._browser = browser
        self.url = response.request.url
        self.path = response.request.base_url.removeprefix(browser.root)
        self.status = response.status_code
        self.html = response.text
        self.headers = response.headers

    @cached_property
    def document(self) -> BeautifulSoup:
        return BeautifulSoup(self.html, "html.parser")

    @property
    def text(self) -> str:
        return self.read("main")

    @property
    def headline(self) -> str:
        """The title of the message about the last action, or ""."""
        return self.read(".message h2")

    @property
    def buttons(self) -> list[str]:
        return self.list_texts("button:not([type=button])")

    @property
    def commands(self) -> list[str]:
        return self.list_texts(".command code")

    @property
    def edit_ids(self) -> list[str]:
        """The edits to which it links."""
        return [url.rpartition("/")[2] for url in self.list_values("a[href*='/edits/']", "href")]

    def list_texts(self, selector: str) -> list[str]:
        return list(map(get_text, self.document.select(selector)))

    def list_values(self, selector: str, attribute: str = "value") -> list[str]:
        return [str(element[attribute]) for element in self.document.select(selector)]

    def read(self, selector: str) -> str:
        return " ".join(self.list_texts(selector))

    def reload(self) -> Page:
        return self._browser.send("GET", self.url)

    def follow(self, text: str) -> Page:
        """Open the first link that contains a text."""
        links = [link for link in self.document.select("a") if text in get_text(link)]
        assert links, self.text
        return self._browser.send("GET", urljoin(self.url, str(links[0]["href"])))

    def get_fields(self, label: str) -> Fields:
        """Return what a button would send."""
        button, form = self._find_button(label)
        fields: Fields = {}
        for control in form.select("[name]:not([disabled], [type=checkbox]:not([checked]))"):
            if control.name != "button" or control is button:
                fields.setdefault(str(control["name"]), []).append(_get_value(control))
        return fields

    def press(self, label: str, *, forged: Fields | None = None, **typed: str | Sequence[str]) -> Page:
        """Fill in a button's form, and send it. A list has the values of the checkboxes that are checked."""
        _, form = self._find_button(label)
        for name, value in typed.items():
            controls = form.select(f"[name={name}]:not([type=hidden])")
            assert controls, f"The form has no field {name}"
            assert isinstance(value, str) or set(value) <= set(map(_get_value, controls))
        fields = {**self.get_fields(label), **typed, **(forged or {})}
        url = urljoin(self.url, str(form.get("action", "")))
        if form.get("method") == "post":
            return self._browser.send("POST", url, data=fields)
        return self._browser.send("GET", url.partition("?")[0], query_string=fields)

    def _find_button(self, label: str) -> tuple[Tag, Tag]:
        found = [
            (button, form)
            for form in self.document.select("form")
            for button in form.select("button")
            if get_text(button) == label
        ]
        assert len(found) == 1, self.text
        return found[0]


def _get_value(control: Tag) -> str:
    if control.name == "select":
        control = control.select_one("[selected]") or control.select("option")[0]
    if control.name in ("textarea", "option"):
        return str(control.get("value", control.get_text()))
    return str(control.get("value", ""))


def open_every_page(browser: Browser) -> list[Page]:
    """Follow all links within the UI, starting at the overview."""
    pages: dict[str, Page] = {}
    pending = [f"{browser.root}/"]
    while pending:
        url = pending.pop().partition("#")[0].partition("?")[0]
        if url.startswith(browser.root) and url not in pages:
            pages[url] = browser.send("GET", url)
            pending += [urljoin(url, link) for link in pages[url].list_values("a", "href")]
    return list(pages.values())
