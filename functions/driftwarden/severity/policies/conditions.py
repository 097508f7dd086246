"""Read the conditions of a policy statement by the requests that they admit, for Allow and Deny alike.

No other severity rule reads an operator's name. Source: IAM User Guide, "Condition operators".
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from enum import Enum, auto
from itertools import product
from math import inf
from typing import Any, Final

from driftwarden.severity.patterns import ARN_SEPARATORS, are_disjoint, includes_pattern, is_literal
from driftwarden.severity.values import are_narrow_ranges, parse_network, to_list


class MatchType(Enum):
    """How an operator compares a request's value with those of the condition."""

    EXACT = auto()
    IGNORE_CASE = auto()
    PATTERN = auto()
    ARN = auto()
    ADDRESS = auto()
    NUMBER = auto()
    DATE = auto()
    BOOL = auto()
    BINARY = auto()
    NULL = auto()
    UNKNOWN = auto()


_TEXT: Final = frozenset({MatchType.EXACT, MatchType.IGNORE_CASE, MatchType.PATTERN, MatchType.ARN})
_RELATIONS: Final = ("Equals", "LessThan", "LessThanEquals", "GreaterThan", "GreaterThanEquals")
_MATCH_TYPES: Final = {
    "StringEquals": MatchType.EXACT,
    "StringEqualsIgnoreCase": MatchType.IGNORE_CASE,
    "StringLike": MatchType.PATTERN,
    "ArnEquals": MatchType.ARN,  # It takes wildcards too.
    "ArnLike": MatchType.ARN,
    "IpAddress": MatchType.ADDRESS,
    "Bool": MatchType.BOOL,
    "BinaryEquals": MatchType.BINARY,
    "Null": MatchType.NULL,
    **{f"Numeric{relation}": MatchType.NUMBER for relation in _RELATIONS},
    **{f"Date{relation}": MatchType.DATE for relation in _RELATIONS},
}
"""By the operator's name without a set operator, `Not` and `IfExists`."""
_OPERATOR: Final = re.compile(r"(?:(ForAllValues|ForAnyValue):)?(.*?)(IfExists)?$", re.DOTALL)

_ACCOUNT: Final = r"\d+"
_ARN: Final = (
    r"arn:[\w*-]+:[\w*-]+:[\w*-]*:\d+:.*"  # Any resource of one account
    r"|arn:[\w*-]+:s3:(?:\*?:\*?:[\w.-]+|::[\w.-]+/.*)"  # One bucket, whose ARN has no account
    r"|arn:[^*?$]+"
)
_ORGANIZATION: Final = r"o-[\w-]+(?:/.*)?"
_FIXED_VALUES: Final = {
    "aws:principalaccount": _ACCOUNT,
    "aws:principalarn": _ARN,
    "aws:principalorgid": _ORGANIZATION,
    "aws:principalorgpaths": _ORGANIZATION,
    "aws:principalservicename": r"[\w.-]+",
    "aws:sourceaccount": _ACCOUNT,
    "aws:sourcearn": _ARN,
    "aws:sourceorgid": _ORGANIZATION,
    "aws:sourceorgpaths": _ORGANIZATION,
    "aws:sourceowner": _ACCOUNT,
    "aws:sourcevpc": r"vpc-[\w-]+",
    "aws:sourcevpce": r"vpce-[\w-]+",
    "aws:userid": r"(?:\d{12}|A(?:IDA|ROA)[A-Z\d]+)(?::.+)?",
    "kms:calleraccount": _ACCOUNT,
    "s3:dataaccesspointaccount": _ACCOUNT,
    "s3:dataaccesspointarn": _ARN,
}
"""The values that a stranger cannot send, by key (Amazon S3 User Guide, "The meaning of public").

A wildcard cannot stand for the owner, and `anonymous` is no account or user.
"""
_SOURCE_IP: Final = "aws:sourceip"
_SINGLE_VALUED_KEYS: Final = {_SOURCE_IP, *(key for key in _FIXED_VALUES if not key.endswith("paths"))}


@dataclass(frozen=True, kw_only=True)
class Condition:
    """One operator with one key. A statement applies to a request that passes all of its conditions.

    Attributes:
        key: The key in lowercase.
        values: A request's value must match one of these or, if `is_negated`, none.
        operator: The name without the set operator, `Not` and `IfExists`, such as `NumericLessThan`.
        set_operator: `ForAllValues`, `ForAnyValue` or "". It is "" for a key that is known to have one value.
        passes_without_key: Whether a request that lacks the key passes, or None if that is not known.
    """

    key: str
    values: frozenset[str]
    operator: str
    set_operator: str
    is_negated: bool
    passes_without_key: bool | None

    @property
    def match_type(self) -> MatchType:
        """How the values are compared."""
        return _MATCH_TYPES.get(self.operator, MatchType.UNKNOWN)

    @property
    def lists_texts(self) -> bool:
        """Whether a request's value must match one of the values as a text or a pattern."""
        return self.match_type in _TEXT and not self.is_negated

    @property
    def admits_only_fixed_callers(self) -> bool:
        """Whether every stranger fails this condition."""
        return not self.is_negated and self.passes_without_key is False and self._names_fixed_callers()

    @property
    def rejects_only_fixed_callers(self) -> bool:
        """Whether every stranger passes this condition."""
        return self.is_negated and self.passes_without_key is True and self._names_fixed_callers()

    def requires_true(self, key: str) -> bool:
        """Return whether only a request in which this key is `true` passes."""
        is_required = self.key == key and not self.is_negated and self.passes_without_key is False
        return is_required and self.match_type is not MatchType.NULL and self.values == {"true"}

    def implies(self, wide: Condition) -> bool:
        """Return whether each request that passes this condition passes `wide`. False when uncertain."""
        if self.key != wide.key:
            return False
        if self.passes_without_key not in (False, wide.passes_without_key) and not wide.passes_without_key:
            return False
        if self.match_type is MatchType.NULL and "false" not in self.values:
            return True  # No request that has the key passes.
        if wide.match_type is MatchType.NULL:
            return "false" in wide.values
        if self.set_operator != wide.set_operator:
            return False
        if self.is_negated:
            return wide.is_negated and self._includes(wide)
        if wide.is_negated:
            return _is_single_valued(self.key) and self._is_disjoint(wide)
        return wide._includes(self)

    def _names_fixed_callers(self) -> bool:
        if not self.values:
            return False
        if self.key == _SOURCE_IP:
            return self.match_type in {*_TEXT, MatchType.ADDRESS} and are_narrow_ranges(self.values)
        pattern = _FIXED_VALUES.get(self.key)
        if not pattern or self.match_type not in _TEXT:
            return False
        return all(re.fullmatch(pattern, value) for value in self.values)

    def _includes(self, other: Condition) -> bool:
        """Return whether these values match all that the other's values match, apart from any negation."""
        remaining = other.values
        if self.operator == other.operator:
            remaining -= self.values
        return all(
            any(_includes_value(self, wide, other, value) for wide in self.values) for value in remaining
        )

    def _is_disjoint(self, other: Condition) -> bool:
        pairs = product(self.values, other.values)
        if {self.match_type, other.match_type} <= _TEXT:
            return all(are_disjoint(first.lower(), second.lower()) for first, second in pairs)
        if self.match_type is other.match_type is MatchType.ADDRESS:
            networks = (map(parse_network, pair) for pair in pairs)
            return all(first and second and not first.overlaps(second) for first, second in networks)
        return False


def list_conditions(statement: Mapping[str, Any]) -> list[Condition]:
    """Return the conditions of a statement. One that cannot be read implies only itself."""
    operators = statement.get("Condition") or {}
    if not isinstance(operators, Mapping):
        operators = {"": operators}
    conditions = [
        _parse_condition(str(operator), str(key).lower(), frozenset(map(str, to_list(values))))
        for operator, keys in operators.items()
        for key, values in _list_keys(keys)
    ]
    # One condition can require the key for the others, as `Null` does beside `ForAllValues`.
    required = {item.key for item in conditions if item.passes_without_key is False}
    for index, item in enumerate(conditions):
        if item.key in required:
            conditions[index] = replace(item, passes_without_key=False)
    return conditions


def split_condition(statement: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    """Return a copy of a statement for each value of its first condition that lists alternatives, if any."""
    operators = statement.get("Condition")
    if not isinstance(operators, Mapping):
        return []
    for name, keys in operators.items():
        for key, values in _list_keys(keys):
            condition = _parse_condition(str(name), str(key), frozenset(map(str, to_list(values))))
            lists_alternatives = not condition.is_negated and condition.set_operator != "ForAllValues"
            if lists_alternatives and len(condition.values) > 1:
                copies = ({**operators, name: {**keys, key: [value]}} for value in values)
                return [{**statement, "Condition": copy} for copy in copies]
    return []


def _list_keys(keys: Any) -> list[tuple[Any, Any]]:
    """Return an operator's keys with their values. A malformed block is one key without a name."""
    if isinstance(keys, Mapping):
        return list(keys.items())
    return [("", str(keys))]


def _parse_condition(name: str, key: str, values: frozenset[str]) -> Condition:
    set_operator, operator, if_exists = _OPERATOR.findall(name)[0]
    is_negated = "Not" in operator
    operator = operator.replace("Not", "", 1)
    if operator in ("Bool", "Null"):
        values = frozenset(map(str.lower, values))

    is_plain_null = name == "Null" and values <= {"true", "false"}
    passes: bool | None
    if is_plain_null:
        passes = "true" in values
    elif operator == "Null" or operator not in _MATCH_TYPES:
        # With the values in its name, the condition equals only itself.
        operator = f"{name} {sorted(values)}"
        passes = None
    elif set_operator == "ForAnyValue":
        passes = None if if_exists else False  # The two definitions contradict each other.
    else:
        passes = bool(set_operator or if_exists or is_negated)
    if _is_single_valued(key):
        set_operator = ""
    return Condition(
        key=key,
        values=values,
        operator=operator,
        set_operator=set_operator,
        is_negated=is_negated,
        passes_without_key=passes,
    )


def _is_single_valued(key: str) -> bool:
    return key in _SINGLE_VALUED_KEYS or key.endswith(":sub")  # A token has one subject.


def _includes_value(outer: Condition, wide: str, inner: Condition, narrow: str) -> bool:
    """Return whether one value of `outer` matches all that one value of `inner` matches."""
    if {outer.match_type, inner.match_type} <= _TEXT:
        return _includes_text(outer.match_type, wide, inner.match_type, narrow)
    if outer.match_type is not inner.match_type:
        return False
    if outer.match_type is MatchType.ADDRESS:
        block = parse_network(wide)
        part = parse_network(narrow)
        return bool(block and part and block.prefixlen <= part.prefixlen and part.network_address in block)
    if outer.match_type in (MatchType.NUMBER, MatchType.DATE):
        try:
            lowest, highest = _parse_range(outer, wide)
            low, high = _parse_range(inner, narrow)
        except ValueError:
            return False
        return lowest <= low and high <= highest
    return False


def _includes_text(outer: MatchType, wide: str, inner: MatchType, narrow: str) -> bool:
    if outer is MatchType.PATTERN and wide == "*":
        return True
    if inner is MatchType.ARN and narrow.count(":") < ARN_SEPARATORS:
        return outer is inner and wide in (narrow, "*")  # AWS does not say what such a value matches.
    has_wildcards = inner in (MatchType.PATTERN, MatchType.ARN) and ("*" in narrow or "?" in narrow)
    if outer is MatchType.IGNORE_CASE:
        return not has_wildcards and wide.lower() == narrow.lower()
    if inner is MatchType.IGNORE_CASE:
        return False
    if outer is MatchType.EXACT:
        return not has_wildcards and wide == narrow
    if outer is MatchType.PATTERN:
        return includes_pattern(wide, narrow)
    return _includes_arn(wide, narrow, is_split=inner is MatchType.ARN)


def _includes_arn(wide: str, narrow: str, *, is_split: bool) -> bool:
    """Compare field by field. Unless `narrow` is matched in this way too, its wildcards can match a colon."""
    wide_fields, narrow_fields = (text.split(":", ARN_SEPARATORS) for text in (wide, narrow))
    if len(narrow_fields) <= ARN_SEPARATORS or not (is_split or all(map(is_literal, narrow_fields[:-1]))):
        return False
    if len(wide_fields) <= ARN_SEPARATORS:
        return is_split and wide == "*"
    return all(map(includes_pattern, wide_fields, narrow_fields, strict=True))


def _parse_range(condition: Condition, value: str) -> tuple[tuple[float, int], tuple[float, int]]:
    """Return the lowest and the highest value that match. `(5, -1)` is just below 5. Raises ValueError."""
    if condition.match_type is MatchType.DATE and not value.isdecimal():
        time = datetime.fromisoformat(value)
        number = time.replace(tzinfo=time.tzinfo or UTC).timestamp()
    else:
        number = float(value)
    offset = int(not condition.operator.endswith("Equals"))
    if "LessThan" in condition.operator:
        return (-inf, 0), (number, -offset)
    if "GreaterThan" in condition.operator:
        return (number, offset), (inf, 0)
    return (number, 0), (number, 0)
