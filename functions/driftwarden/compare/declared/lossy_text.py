"""Recover the non-ASCII characters that CloudFormation returns as `?`.

`GetTemplate` and `DescribeStacks` both do this (cloudformation-coverage-roadmap, issues 814 and 1220). If the
template reads `Z?rich` and the live value is `Zürich`, then `Zürich` is expected.
"""

import base64
import json
import re
from collections.abc import Iterator, Mapping
from typing import Any, Final

from driftwarden.properties.canonical.document import try_parse_json

_NON_ASCII: Final = re.compile(r"[^\x00-\x7f]")
_BASE64: Final = re.compile(r"[A-Za-z0-9+/]+={0,2}")
_CRON_FIELD: Final = r"(?:[\d*/,#LW-]|[A-Za-z]{3})+"
"""A day or month field: `*`, `6#3` or `MON-FRI`."""
_CRON_TIME: Final = r"(?:^|cron\()(?:[\d*/,-]+ +){2,3}"
"""The fields before the day: `cron(0 12 `."""
_CRON_DAYS: Final = rf"(?:\? +{_CRON_FIELD} +{_CRON_FIELD}|{_CRON_FIELD} +{_CRON_FIELD} +\?)"
"""`? * MON` or `1 * ?`."""
_URL_WITH_QUERY: Final = r"\b[a-z]+://[^\s/?]+/[^\s?]*\?[\w.-]+="
"""`https://example.com/search?q=`."""
_LITERAL_MARK: Final = re.compile(f"{_CRON_TIME}{_CRON_DAYS}|{_URL_WITH_QUERY}")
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
    return _restore_map(declared, live)


def may_be_damaged(desired: Any, live: Any) -> bool:
    """Return whether `desired` has a text that `live` lacks, with a `?` that may replace a character."""
    texts = {text for text in _iter_texts(desired) if "?" in text} - {*_iter_texts(live)}
    return any("?" in _LITERAL_MARK.sub("", text) for text in texts if _parse_document(text) is None)


def list_lossy_forms(text: str) -> set[str]:
    """Return the forms of a text in a response. A character of two UTF-16 units may count twice."""
    return {_NON_ASCII.sub("?", form) for form in (text, _SURROGATE_PAIR.sub("??", text))}


def _restore_map(declared: Mapping[str, Any], live: Mapping[str, Any]) -> dict[str, Any]:
    """Restore the keys of a map, and then its values."""
    missing = [name for name in declared if name not in live]
    extra = [name for name in live if name not in declared]
    live_names = dict(zip(missing, _restore_elements(missing, extra), strict=True))

    restored = {}
    for name, value in declared.items():
        live_name = live_names.get(name, name)
        # If AWS returns no such key, the text may be anywhere in the live map.
        restored[live_name] = restore_text(value, live.get(live_name, live))
    return restored


def _restore_string(declared: str, live: Any) -> str:
    """Restore a string as plain text, else as Base64 text, else as a JSON document."""
    for text in _iter_texts(live):
        if declared in list_lossy_forms(text):
            return text

    if decoded := decode_base64_text(declared):
        restored = _restore_string(decoded, live)
        if restored == decoded:
            return declared
        return base64.b64encode(restored.encode()).decode()
    document = _parse_document(declared)
    restored = restore_text(document, live)
    if restored == document:
        return declared
    return json.dumps(restored, ensure_ascii=False)


def _restore_elements(declared: list[Any], live: Any) -> list[Any]:
    """Pair each element with the most similar live one, because different texts can have the same form."""
    restored = []
    if not isinstance(live, list):
        for item in declared:
            if isinstance(live, Mapping) or isinstance(item, str):
                restored.append(restore_text(item, live))
            else:
                restored.append(item)
        return restored

    unused = {index: _collect_lossy_forms(item) for index, item in enumerate(live)}
    for item in declared:
        texts = set(_iter_texts(item))
        damaged = {text for text in texts if "?" in text}
        scores = {index: len(texts & forms) for index, forms in unused.items() if damaged & forms}
        if scores:
            best = max(scores, key=scores.__getitem__)
            del unused[best]
            restored.append(restore_text(item, live[best]))
        else:
            restored.append(item)
    return restored


def _collect_lossy_forms(value: Any) -> set[str]:
    forms: set[str] = set()
    for text in _iter_texts(value):
        forms.update(list_lossy_forms(text))
    return forms


def _iter_texts(value: Any) -> Iterator[str]:
    """Yield all keys and strings, including those inside embedded JSON documents and Base64 text."""
    if isinstance(value, str):
        yield value
        if decoded := decode_base64_text(value):
            yield decoded
        value = _parse_document(value)
    if isinstance(value, Mapping):
        value = [*value, *value.values()]
    if isinstance(value, list):
        for item in value:
            yield from _iter_texts(item)


def decode_base64_text(text: str) -> str:
    """Return the text that `Fn::Base64` encoded, such as user data, or "" if `text` is anything else."""
    try:
        if not _BASE64.fullmatch(text):
            return ""
        return base64.b64decode(text).decode()
    except ValueError:
        return ""


def _parse_document(text: str) -> Any:
    document = try_parse_json(text)
    if isinstance(document, Mapping | list):
        return document
    return None
