"""Digests that detect changes between planning, approval and execution."""

from __future__ import annotations

import hashlib
from collections.abc import Mapping
from typing import Any, Final

import orjson

from driftwarden.compare import Context
from driftwarden.compare.cloud_control import MANAGED
from driftwarden.compare.rules import rules_of
from driftwarden.compare.siblings import moved
from driftwarden.model import Change, Properties, Record
from driftwarden.regex import regex
from driftwarden.secrets import MASK, Bound, conceal
from driftwarden.wording.plain_json import plain

_MARK: Final = regex(r"\*\*\* \(#[0-9a-f]+\)")
"""Each process fingerprints masked values with its own key, so digests must exclude the fingerprint."""


def digest_of(value: Any) -> str:
    """Return the hex SHA-256 of a JSON value, ignoring key order."""
    return hashlib.sha256(_canonical(plain(value))).hexdigest()


def live_digest(record: Record, bound: Bound, live: Properties, context: Context) -> str:
    """Return a digest of the live properties, with secrets masked.

    Excludes what changes without an edit: service-written values, autoscaled values and list order.
    """
    rules = rules_of(record.resource_type)
    skipped = rules.read_only | rules.service_written | frozenset(moved(record, context))
    shown = conceal([Change(path=(key,), aws=value) for key, value in live.items()], bound, record)
    return digest_of(
        {
            str(change.path[0]): _steady(change.aws, (str(change.path[0]),), skipped)
            for change in shown
            if change.path not in skipped and change.path[0] not in MANAGED
        }
    )


def _steady(value: Any, pattern: tuple[str, ...], skipped: frozenset[tuple[str, ...]]) -> Any:
    if isinstance(value, Mapping):
        return {
            key: _steady(item, (*pattern, key), skipped)
            for key, item in value.items()
            if (*pattern, key) not in skipped and key not in MANAGED
        }
    if isinstance(value, list | tuple):
        return sorted((plain(_steady(item, (*pattern, "*"), skipped)) for item in value), key=_canonical)
    return unmarked(value)


def unmarked(value: Any) -> Any:
    """Return a copy of a JSON value with each `*** (#1f3a)` replaced by `***`."""
    if isinstance(value, str):
        return _MARK.sub(MASK, value)
    if isinstance(value, dict):
        return {key: unmarked(item) for key, item in value.items()}
    return [unmarked(item) for item in value] if isinstance(value, list) else value


def _canonical(value: Any) -> bytes:
    text: bytes = orjson.dumps(value, option=orjson.OPT_SORT_KEYS)
    return text
