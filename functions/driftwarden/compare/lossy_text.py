"""Recover the non-ASCII characters that CloudFormation returns as `?`.

`GetTemplate` and `DescribeStacks` both do this (cloudformation-coverage-roadmap, issues 814 and 1220).
"""

from __future__ import annotations

import base64
import json
import re
from collections.abc import Iterator, Mapping
from typing import Any, Final

from driftwarden.compare.canonical.document import try_parse_json

_NON_ASCII: Final = re.compile(r"[^\x00-\x7f]")
_BASE64: Final = re.compile(r"[A-Za-z0-9+/]+={0,2}")
_FIELD: Final = r"(?:[\d*/,#LW-]|[A-Za-z]{3})+"
_LITERAL_MARK: Final = re.compile(
    rf"(?:^|cron\()(?:[\d*/,-]+ +){{2,3}}(?:\? +{_FIELD} +{_FIELD}|{_FIELD} +{_FIELD} +\?)"
    r"|\b[a-z]+://[^\s/?]+/[^\s?]*\?[\w.-]+="
)
"""A `?` that is syntax: a day field of a cron expression, or the start of a URL's query."""
_SURROGATE_PAIR: Final = re.compile("[\U00010000-\U0010ffff]")


def restore_text(declared: Any, live: Any) -> Any:
    """Return `declared` with the live text wherever only a `?` for a non-ASCII character differs."""
    if not any("?" in text for text in _iter_texts(declared)):
        return declared
    if all(text.isascii() for text in _iter_texts(live)):
        return declared
    if isinstance(declared, str):
        return _restore_string(declared, live)
    live = try_parse_json(live)
    if isinstance(declared, list):
        return _restore_elements(declared, live)
    if not isinstance(live, Mapping):
        return _restore_elements([declared], live)[0]
    renamed = [name for name in declared if name not in live]
    names = dict(
        zip(renamed, _restore_elements(renamed, [name for name in live if name not in declared]), strict=True)
    )
    return {
        names.get(name, name): restore_text(value, live.get(names.get(name, name), live))
        for name, value in declared.items()
    }


def may_be_damaged(desired: Any, live: Any) -> bool:
    """Return whether `desired` has a text that `live` lacks, with a `?` that may replace a character."""
    texts = {text for text in _iter_texts(desired) if "?" in text} - {*_iter_texts(live)}
    return any("?" in _LITERAL_MARK.sub("", text) for text in texts if _parse_document(text) is None)


def list_lossy_forms(text: str) -> set[str]:
    """Return the forms of a text in a response. A character of two UTF-16 units may count twice."""
    return {_NON_ASCII.sub("?", form) for form in (text, _SURROGATE_PAIR.sub("??", text))}


def _restore_string(declared: str, live: Any) -> str:
    if original := next((text for text in _iter_texts(live) if declared in list_lossy_forms(text)), None):
        return original
    if decoded := decode_base64_text(declared):
        restored = _restore_string(decoded, live)
        return declared if restored == decoded else base64.b64encode(restored.encode()).decode()
    document = _parse_document(declared)
    restored = restore_text(document, live)
    return declared if restored == document else json.dumps(restored, ensure_ascii=False)


def _restore_elements(declared: list[Any], live: Any) -> list[Any]:
    """Pair each element with the most similar live one, because different texts can have the same form."""
    if not isinstance(live, list):
        return [
            restore_text(item, live) if isinstance(live, Mapping) or isinstance(item, str) else item
            for item in declared
        ]
    unused = {
        index: set[str]().union(*map(list_lossy_forms, _iter_texts(item))) for index, item in enumerate(live)
    }
    restored = []
    for item in declared:
        texts = set(_iter_texts(item))
        damaged = {text for text in texts if "?" in text}
        scores = {index: len(texts & forms) for index, forms in unused.items() if damaged & forms}
        if scores:
            del unused[best := max(scores, key=scores.__getitem__)]
        restored.append(restore_text(item, live[best]) if scores else item)
    return restored


def _iter_texts(value: Any) -> Iterator[str]:
    """Yield all keys and strings, including those inside embedded JSON documents and Base64 text."""
    if isinstance(value, str):
        yield value
        if decoded := decode_base64_text(value):
            yield decoded
        value = _parse_document(value)
    if isinstance(value, Mapping):
        value = [*value, *value.values()]
    for item in value if isinstance(value, list) else ():
        yield from _iter_texts(item)


def decode_base64_text(text: str) -> str:
    """Return the text that `Fn::Base64` encoded, such as user data, or "" if `text` is anything else."""
    try:
        return base64.b64decode(text).decode() if _BASE64.fullmatch(text) else ""
    except ValueError:
        return ""


def _parse_document(text: str) -> Any:
    document = try_parse_json(text)
    return document if isinstance(document, Mapping | list) else None
