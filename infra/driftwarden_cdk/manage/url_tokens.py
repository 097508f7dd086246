"""Masks the URLs of webhooks and heartbeats in what `driftwarden deploy` prints and saves.

Such a URL is a credential: whoever knows `https://events.pagerduty.com/integration/KEY/enqueue` can page the
team. A template that an earlier version deployed also has a subscription's URL in its logical id and its
construct path.
"""

import json
import re
from collections.abc import Iterable, Iterator
from typing import Final

from .template_changes import StackChange, Template, list_resources, list_variables

_URL: Final = re.compile(r"https://(?:[^/?#]*@)?(?P<host>[^/?#:]*)[^/?#]*(?P<rest>.*)", re.DOTALL)
_PLAIN_LABEL: Final = re.compile(r"[a-z]{1,12}")
"""A label of a host name that is a word, unlike the random first label of a Lambda function URL."""
_UNKNOWN_FORMS: Final = ((r"https:----\S+", "https:----<token>"), (r"(?<=\w)https[A-Za-z0-9]+", "<token>"))
"""Any subscription's construct path and logical id. The CDK prints them when it deletes the subscription."""
_MIN_TOKEN_LENGTH: Final = 8
_ID_PREFIX_LENGTH: Final = 100
"""The CDK cuts a logical id at 255 characters, so an id may have only the start of a long URL."""


class TokenMask:
    """Replaces each URL of the deployed and the new templates, as in `https://hooks.slack.com/<token 1>`.

    Each URL has its own number, so a diff still shows that a token changed. A hash would let a reader check
    a guess of the token.
    """

    def __init__(self, changes: Iterable[StackChange]) -> None:
        changes = list(changes)
        templates = [change.deployed for change in changes] + [change.new for change in changes]
        urls = dict.fromkeys(url for template in templates for url in _list_urls(template))
        forms = [form for number, url in enumerate(urls, 1) for form in _list_forms(url, f"<token {number}>")]
        # The longest form comes first, because one URL can be the start of another.
        forms.sort(key=lambda form: len(form[0]), reverse=True)
        if any(change.error for change in changes):
            forms += _UNKNOWN_FORMS
        self._replacements = [replacement for _, replacement in forms]
        self._pattern = re.compile("|".join(f"({pattern})" for pattern, _ in forms))

    @property
    def has_tokens(self) -> bool:
        return bool(self._replacements)

    def apply(self, text: str) -> str:
        """Return plain text or JSON without the tokens."""
        if not self.has_tokens:
            return text
        return self._pattern.sub(lambda match: self._replacements[(match.lastindex or 1) - 1], text)


def _list_urls(template: Template) -> Iterator[str]:
    endpoints = [item.get("Endpoint") for _, item in list_resources([template], "AWS::SNS::Subscription")]
    heartbeats = [url for _, url in list_variables([template], "HEARTBEAT_URL")]
    for value in (*endpoints, *heartbeats):
        if isinstance(value, str) and value.startswith("https://"):
            yield value


def _list_forms(url: str, label: str) -> Iterator[tuple[str, str]]:
    """Yield a regular expression for each way in which a URL is written, and what replaces it."""
    parts = _URL.fullmatch(url)
    assert parts  # noqa: S101 - every text that starts with https:// matches
    host = _mask_host(parts["host"], has_no_path=not parts["rest"].strip("/"))
    masked = f"https://{host}/{label}"
    yield _escape(url), masked
    yield _escape(url.replace("/", "--")), masked.replace("/", "--")
    if len(parts["rest"]) >= _MIN_TOKEN_LENGTH:
        rest = _escape(parts["rest"])
        # SNS masks a URL's password when it quotes the URL, and leaves the rest.
        yield rf"https://[^/\s]*\*@[^/?#\s]*{rest}", masked
        # A path such as `/driftwarden` is no token inside a name such as `role/driftwarden-reader`.
        yield rf"""(?<![^\s"']){rest}(?![\w/-])""", f"/{label}"
    # The rest of a logical id is the rest of the URL, and a hash of the construct path.
    in_logical_id = re.sub(r"[^A-Za-z0-9]", "", url)[:_ID_PREFIX_LENGTH]
    yield f"{in_logical_id}[A-Za-z0-9]*", label


def _escape(text: str) -> str:
    """Return a regular expression for a text, as it is and as JSON writes it."""
    return f"(?:{re.escape(json.dumps(text, ensure_ascii=False)[1:-1])}|{re.escape(text)})"


def _mask_host(host: str, *, has_no_path: bool) -> str:
    """Keep the domain, which tells the reader who gets the messages. Without a path, keep no subdomain."""
    labels = host.split(".")
    for index, label in enumerate(labels[:-2]):
        if has_no_path or not _PLAIN_LABEL.fullmatch(label):
            labels[index] = "***"
    return ".".join(labels)
