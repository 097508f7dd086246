"""Derive keys from list elements, so that a search in a long list skips those that cannot match.

For example, the rule `{"CidrIp": "10.0.0.7/24"}` has the key `10.0.0.0/24` for its `CidrIp`. It cannot match
a live rule that has another key there, so the two are never compared.

Keys only save time. Two values that the differ accepts must never have different keys, so a value has none if
any rule could match it with a different one. A new rule of that kind needs a condition here.
"""

import re
from collections.abc import Callable, Hashable, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any, Final

from driftwarden.compare.differ.absence import may_be_missing
from driftwarden.compare.differ.objects import are_both_disabled, flatten_api_fields
from driftwarden.compare.values.equivalence import ValueComparator
from driftwarden.compare.values.string_rules import allows_version_prefix, get_value_kind
from driftwarden.core.model import Properties
from driftwarden.core.pairing import Keys, MatchKeys
from driftwarden.properties.canonical.policy import is_policy
from driftwarden.properties.canonical.scalars import NUMERIC_TYPES
from driftwarden.properties.canonical.text import normalize_dns_name
from driftwarden.properties.rules.explain import record_decisions
from driftwarden.properties.rules.properties import PropertyContext
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.networks import normalize_cidr, normalize_ip_protocol

_NORMALIZERS: Final[Mapping[ComparisonKind | None, Callable[[str], str]]] = {
    None: str,
    ComparisonKind.TEXT: str,
    ComparisonKind.CASELESS: str,
    ComparisonKind.RESOURCE: str,
    ComparisonKind.DNS_NAME: normalize_dns_name,
    ComparisonKind.NETWORK: normalize_cidr,
    ComparisonKind.PROTOCOL: normalize_ip_protocol,
}
"""They get lowercase text. Other kinds of strings have no key."""
_AMBIGUOUS_TEXT: Final = re.compile(r"\A[\s{\[]|\s\Z|\A[*?]{3,}\Z|\A\Z")
"""A JSON document, padded or empty text, a service's mask, or text that lost its non-ASCII characters."""
_AMBIGUOUS_RESOURCE: Final = re.compile(r"alias/|hostedzone/|:log-group:|:secretsmanager:")
"""These resources have several ARNs, or several names."""
_INTEGER: Final = re.compile(r"-?[0-9]{1,20}")
_PRESENCE: Final = "presence"


def build_match_keys(comparator: ValueComparator, element: PropertyContext) -> MatchKeys:
    """Return the key functions for an expected and a live list element.

    `comparator` must be that for a template, which accepts everything that the one for a capture does.
    """
    expected, live = (_KeyFinder(comparator, is_expected=side) for side in (True, False))
    return MatchKeys(partial(expected.find, element), partial(live.find, element))


@dataclass(frozen=True, slots=True)
class _KeyFinder:
    comparator: ValueComparator
    is_expected: bool

    def find(self, prop: PropertyContext, value: Any) -> Keys:
        if self._has_own_rules(prop):
            return {}
        if isinstance(value, Mapping):
            return self._find_in_object(prop, value)
        if isinstance(value, list):
            return self._find_in_list(prop, value)
        return _get_scalar_keys(prop, value)

    def _has_own_rules(self, prop: PropertyContext) -> bool:
        return (
            prop.is_written_by_aws
            or bool(prop.spec.unconfigured_values)
            or prop.spec.kind in (ComparisonKind.AT_LEAST, ComparisonKind.ATTRIBUTES)
            or prop.schema_path in prop.rules.owned_by
            or prop.schema_path in prop.rules.autoscaled_by
            or allows_version_prefix(prop)
            or self.comparator.is_tags(prop)
        )

    def _find_in_list(self, prop: PropertyContext, items: list[Any]) -> Keys:
        """Each element needs a partner, so two lists must have the same set of keys, in any order."""
        found = [self.find(prop.element, item) for item in items]
        common = (place for place in next(iter(found), ()) if all(place in keys for keys in found))
        return {(list, place): frozenset(keys[place] for keys in found) for place in common}

    def _find_in_object(self, prop: PropertyContext, value: Properties) -> Keys:
        fields = flatten_api_fields(prop, value)
        if not fields or is_policy(value) or are_both_disabled(prop, fields, fields):
            return {}
        keys: dict[Hashable, Hashable] = {}
        if not self.is_expected:
            keys = {(name, _PRESENCE): False for name in prop.shape.properties if name not in fields}
        for name in fields:
            is_converted = (*prop.schema_path, name) in prop.rules.field_converters
            if not is_converted and prop.get_schema_name(name) == name:
                found = self._find_in_field(prop.get_child(name), fields[name], fields)
                keys.update(((name, place), key) for place, key in found.items())
        return keys

    def _find_in_field(self, prop: PropertyContext, value: Any, parent: Properties) -> Keys:
        keys = self.find(prop, value)
        if not (keys and self.is_expected):
            return keys
        if prop.spec.normalize is not None:
            # AWS may return the declared value or the normalized one.
            stored = _get_scalar_keys(prop, prop.spec.normalize(parent))
            return dict(keys.items() & stored.items())
        if prop.schema_path in prop.rules.schema.transforms:
            return {}
        with record_decisions(None):
            if may_be_missing(self.comparator, prop, value):
                return keys
        return {**keys, _PRESENCE: True}


def _get_scalar_keys(prop: PropertyContext, value: Any) -> Keys:
    """Only plain texts and integers have a key. A secret has none, and `True` and `1.0` equal 1."""
    kind = get_value_kind(prop)
    if type(value) not in (str, int) or kind not in _NORMALIZERS or prop.shape.case_insensitive:
        return {}
    text = str(value).lower()
    if _AMBIGUOUS_TEXT.search(text) or (kind is ComparisonKind.RESOURCE and _AMBIGUOUS_RESOURCE.search(text)):
        return {}
    if not NUMERIC_TYPES.isdisjoint(prop.shape.json_types):
        if _INTEGER.fullmatch(text):
            return {"number": int(text)}
        return {}
    if kind is ComparisonKind.RESOURCE and str(value).startswith("arn:"):
        return {"arn": text}  # An ARN can match a name, so their keys are kept apart.
    return {"text": _NORMALIZERS[kind](text)}
