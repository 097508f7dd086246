"""Find the resources of a stack that a value names, by id, name, URL or ARN, also inside a document."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Final

from driftwarden.core.model import ResourceState
from driftwarden.core.property_paths import iter_strings
from driftwarden.resources.skipped import should_read
from driftwarden.resources.spec.identity import classify_id

_IDENTIFYING: Final = re.compile(r"(.*?)(?:name|id|identifier|arn|url)", re.IGNORECASE)
_HOST_ATTRIBUTE: Final = re.compile(r"DNSName|DomainName|Endpoint")
_DELIMITERS: Final = re.compile(r"""\s*["',;=\\]\s*""")
_ARN: Final = re.compile(r"(?=arn:[\w-]+:([\w-]+):([\w*-]*):([\d*]*):(\S+))")
_KINDLESS_SERVICES: Final = ("s3", "sns", "sqs")
"""The services whose ARNs have the name directly after the account."""
_IN_ADDRESS: Final = (
    r"(?:\w+://)?(?:[\w.-]+\.amazonaws\.com[.a-z]*/(?:\d{12}/)?)?%s"
    r"(?:/\S*|:[a-z\d$]\S*|\.[\w.-]+\.amazonaws\.com\S*)?"
)
"""A name alone, with a path, tag or alias, or as the host or path of an AWS URL."""


@dataclass(frozen=True)
class StackNames:
    """The names of a stack's resources, which are in `region` and `account`."""

    records: Mapping[str, ResourceState]
    region: str
    account: str

    def list_named(self, value: Any, author: ResourceState) -> list[ResourceState]:
        """Return the other resources that a value of `author` names, once for each mention.

        A name that several resources share means those that `author` depends on, or else all of them.
        """
        named: list[ResourceState] = []
        for text in (part for whole in iter_strings(value) for part in _DELIMITERS.split(whole)):
            found = {
                record.logical_id: record
                for name, record in self._names
                if name in text and record.logical_id != author.logical_id and self._is_in(text, name, record)
            }
            known = [name for name in found if name in author.dependencies and "arn:" not in text]
            named += (found[name] for name in known or found)
        return named

    @cached_property
    def _names(self) -> list[tuple[str, ResourceState]]:
        return [(name, record) for record in self.records.values() for name in list_names(record)]

    def _is_in(self, text: str, name: str, record: ResourceState) -> bool:
        escaped = re.escape(name)
        if classify_id(name) in ("arn", "url", "hex") or name.endswith(".amazonaws.com"):
            return bool(re.search(rf"(?<![\w-]){escaped}(?![\w-]|\.\w)", text))
        if "arn:" in text:
            return any(self._is_own_arn(escaped, record, *parts) for parts in _ARN.findall(text))
        return bool(re.fullmatch(_IN_ADDRESS % f"/?{escaped}", text))

    def _is_own_arn(self, pattern: str, record: ResourceState, *parts: str) -> bool:
        service, region, account, resource = parts
        if region not in ("", "*", self.region) or account not in ("", "*", self.account or account):
            return False
        namespace, _, own_kind = record.resource_type.lower().rpartition("::")
        kind = "" if service in _KINDLESS_SERVICES else re.split("[/:]", resource)[0].replace("-", "")
        is_own_type = service.partition("-")[0] in namespace and (kind in own_kind or own_kind in kind)
        return is_own_type and bool(re.search(f"{'[/:]' if kind else '^'}{pattern}(?:[/:]|$)", resource))


def list_names(record: ResourceState) -> set[str]:
    """Return a resource's own ids, names and addresses. An attachment has only those of its target."""
    if not (should_read(record.resource_type) and record.resource_type.startswith("AWS::")):
        return set()
    kind = record.resource_type.rpartition("::")[2].lower()
    own: set[str] = set()
    borrowed: set[str] = set()
    for key, value in (*record.properties.items(), *record.attributes.items()):
        match = _IDENTIFYING.fullmatch(key)
        if isinstance(value, str) and (
            (match and kind.endswith(match[1].lower()))
            or (key in record.attributes and _HOST_ATTRIBUTE.search(key) and ".amazonaws.com" in value)
        ):
            own.add(value)
        elif match or "|" in record.physical_id or kind.startswith(key.lower().removesuffix("s")):
            borrowed.update(iter_strings(value))
    own |= {*_split_id(record.physical_id), *_split_id(record.source_id)} - borrowed
    names = {name for text in own for name in (text, _shorten(text))}
    return {name.removesuffix(":*").lstrip("/") for name in names if "***" not in name} - {""}


def _split_id(physical_id: str) -> Iterator[str]:
    """Of a composite id, only the parts that AWS generated can identify the resource alone."""
    parts = re.split("[|,]", physical_id)
    return (part for part in parts if len(parts) == 1 or re.search(r"(?=.*[a-z])(?=.*\d)[\w:/-]{6}", part))


def _shorten(identifier: str) -> str:
    """Return the name in an ARN or a queue's URL, or "". A revision stays part of the name."""
    if match := _ARN.match(identifier):
        if match[1] in _KINDLESS_SERVICES:
            return match[4]
        return re.sub("^[^/:]+[/:]", "", match[4])
    if classify_id(identifier) != "url":
        return ""
    return identifier.rpartition("/")[2]
