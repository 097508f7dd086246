"""Find the resources of a stack that a value names, by id, name, URL or ARN, also inside a document.

For example, a custom resource with the property `Target: arn:aws:s3:::logs/*` names the bucket `logs`.
"""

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
_ARN: Final = re.compile(
    r"(?=arn:[\w-]+:(?P<service>[\w-]+):(?P<region>[\w*-]*):(?P<account>[\d*]*):(?P<resource>\S+))"
)
"""The lookahead also finds an ARN inside another one."""
_GENERATED_ID: Final = re.compile(r"(?=.*[a-z])(?=.*\d)[\w:/-]{6}")
_BARE_NAME: Final = re.compile(r"[^:/]+")
_KINDLESS_SERVICES: Final = ("s3", "sns", "sqs")
"""The services whose ARNs have the name directly after the account."""
_IN_ADDRESS: Final = (
    r"(?:\w+://)?(?:[\w.-]+\.amazonaws\.com[.a-z]*/(?:\d{12}/)?)?%s"
    r"(?:/\S*|:[a-z\d$]\S*|\.[\w.-]+\.amazonaws\.com\S*)?"
)
"""A name alone, with a path, tag or alias, or as the host or path of an AWS URL."""
_INLINE_POLICY: Final = re.compile(r"AWS::IAM::(?:Group|Role|User)?Policy")
_NAMED_WITHIN_PARENT: Final = re.compile(rf"{_INLINE_POLICY.pattern}|AWS::.*::(?:Alias|Stage)")
"""Types whose names are unique only within a role, function or API, such as `prod`."""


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
        if _INLINE_POLICY.fullmatch(author.resource_type) and isinstance(value, Mapping):
            value = {key: item for key, item in value.items() if key != "PolicyName"}
        named: list[ResourceState] = []
        for whole in iter_strings(value):
            for text in _DELIMITERS.split(whole):
                named += self._find_in_text(text, author)
        return named

    def _find_in_text(self, text: str, author: ResourceState) -> list[ResourceState]:
        found = {}
        for name, record in self._names:
            if name in text and _may_refer(author, text, record) and self._is_in(text, name, record):
                found[record.logical_id] = record
        dependencies = [record for record in found.values() if record.logical_id in author.dependencies]
        if dependencies and "arn:" not in text:
            return dependencies
        return list(found.values())

    @cached_property
    def _names(self) -> list[tuple[str, ResourceState]]:
        return [(name, record) for record in self.records.values() for name in list_names(record)]

    def _is_in(self, text: str, name: str, record: ResourceState) -> bool:
        """Return whether a text that contains `name` really refers to the resource.

        A unique name, such as an ARN or `sg-0a1b2c3d`, counts wherever it is a whole word. A plain name, such
        as `logs`, counts only in an ARN of the resource's type, or if the whole text is that name or its
        address.
        """
        escaped = re.escape(name)
        if classify_id(name) in ("arn", "url", "hex") or name.endswith(".amazonaws.com"):
            return bool(re.search(rf"(?<![\w-]){escaped}(?![\w-]|\.\w)", text))
        if "arn:" in text:
            return any(self._is_own_arn(escaped, record, arn) for arn in _ARN.finditer(text))
        return bool(re.fullmatch(_IN_ADDRESS % f"/?{escaped}", text))

    def _is_own_arn(self, name_pattern: str, record: ResourceState, arn: re.Match[str]) -> bool:
        if arn["region"] not in ("", "*", self.region):
            return False
        if self.account and arn["account"] not in ("", "*", self.account):
            return False
        namespace, _, own_kind = record.resource_type.lower().rpartition("::")
        if arn["service"].partition("-")[0] not in namespace:
            return False

        # Most ARNs have the kind of resource before its name, as in `table/orders`.
        kind = re.split("[/:]", arn["resource"])[0].replace("-", "")
        if not kind or arn["service"] in _KINDLESS_SERVICES:
            return bool(re.match(f"{name_pattern}(?:[/:]|$)", arn["resource"]))
        is_own_kind = kind in own_kind or own_kind in kind
        return is_own_kind and bool(re.search(f"[/:]{name_pattern}(?:[/:]|$)", arn["resource"]))


def _may_refer(author: ResourceState, text: str, record: ResourceState) -> bool:
    """A bare name that is unique only within a parent needs a dependency, except in a custom resource."""
    if record.logical_id == author.logical_id:
        return False
    if not (_BARE_NAME.fullmatch(text) and _NAMED_WITHIN_PARENT.fullmatch(record.resource_type)):
        return True
    return record.logical_id in author.dependencies or not should_read(author.resource_type)


def list_names(record: ResourceState) -> set[str]:
    """Return a resource's own ids, names and addresses. An attachment has only those of its target."""
    if not (should_read(record.resource_type) and record.resource_type.startswith("AWS::")):
        return set()
    kind = record.resource_type.rpartition("::")[2].lower()
    own: set[str] = set()
    of_others: set[str] = set()
    for key, value in (*record.properties.items(), *record.attributes.items()):
        if isinstance(value, str) and _is_own_name(record, kind, key, value):
            own.add(value)
        elif _may_name_another(record, kind, key):
            of_others.update(iter_strings(value))
    own |= {*_split_id(record.physical_id), *_split_id(record.source_id)} - of_others

    names = {name for text in own for name in (text, _shorten(text))}
    return {name.removesuffix(":*").lstrip("/") for name in names if "***" not in name} - {""}


def _is_own_name(record: ResourceState, kind: str, key: str, value: str) -> bool:
    """Return whether a field names the resource itself, as `QueueName` and `Arn` do for the kind `queue`."""
    match = _IDENTIFYING.fullmatch(key)
    if match and kind.endswith(match[1].lower()):
        return True
    return key in record.attributes and bool(_HOST_ATTRIBUTE.search(key)) and ".amazonaws.com" in value


def _may_name_another(record: ResourceState, kind: str, key: str) -> bool:
    """Return whether a field may name a parent or target, as `Queues` does for the kind `queuepolicy`."""
    if _IDENTIFYING.fullmatch(key) or "|" in record.physical_id:
        return True
    return kind.startswith(key.lower().removesuffix("s"))


def _split_id(physical_id: str) -> Iterator[str]:
    """Of a composite id, only the parts that AWS generated can identify the resource alone."""
    parts = re.split("[|,]", physical_id)
    return (part for part in parts if len(parts) == 1 or _GENERATED_ID.search(part))


def _shorten(identifier: str) -> str:
    """Return the name in an ARN or a queue's URL, or "". A revision stays part of the name."""
    if match := _ARN.match(identifier):
        if match["service"] in _KINDLESS_SERVICES:
            return match["resource"]
        return re.sub("^[^/:]+[/:]", "", match["resource"])
    if classify_id(identifier) != "url":
        return ""
    return identifier.rpartition("/")[2]
