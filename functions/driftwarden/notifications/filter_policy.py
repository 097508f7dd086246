"""Evaluate a subscription's filter policy (SNS Developer Guide, "Amazon SNS message filtering")."""

from __future__ import annotations

import json
import operator
import re
from collections.abc import Callable, Mapping
from typing import Any, Final

from driftwarden.core.answer import NO, YES, Answer, combine_any
from driftwarden.core.model import UNKNOWN

_NUMERIC: Final[Mapping[str, Callable[[Any, Any], bool]]] = {
    "=": operator.eq,
    "<": operator.lt,
    "<=": operator.le,
    ">": operator.gt,
    ">=": operator.ge,
}
_TEXT: Final[Mapping[str, Callable[[str, str], bool]]] = {
    "prefix": str.startswith,
    "suffix": str.endswith,
    "equals-ignore-case": lambda value, text: value.casefold() == text.casefold(),
    "wildcard": lambda value, text: bool(re.fullmatch(".*".join(map(re.escape, text.split("*"))), value)),
}
_EMAIL_AND_SMS: Final = frozenset({"email", "email-json", "sms"})


def matches_filter_policy(subscription: Mapping[str, str], attributes: Mapping[str, Any]) -> Answer:
    """Return whether a subscription receives an alert.

    Args:
        subscription: The attributes from GetSubscriptionAttributes.
        attributes: The alert's message attributes, with numbers as numbers. A value may be UNKNOWN.

    Returns:
        Unknown if the result depends on such a value, on the rest of the body, or on another operator.
    """
    policy = json.loads(subscription.get("FilterPolicy") or "{}")
    if subscription.get("FilterPolicyScope") != "MessageBody":
        return _match_policy(policy, attributes, default=None)
    # The JSON body repeats the attributes, except that `repeat` is a boolean there.
    body = {key: value == "true" if key == "repeat" else value for key, value in attributes.items()}
    result = _match_policy(policy, body, default=UNKNOWN)
    if policy and result.is_yes and subscription.get("Protocol") in _EMAIL_AND_SMS:
        return Answer.unknown("one filters on the body, which is not JSON for email and SMS")
    return result


def _match_policy(policy: Mapping[str, Any], values: Mapping[str, Any], default: Any) -> Answer:
    answers = []
    for key, conditions in policy.items():
        if key == "$or":
            answers.append(combine_any(_match_policy(option, values, default) for option in conditions))
        elif values.get(key, default) is UNKNOWN:
            answers.append(Answer.unknown(f"one depends on `{key}`"))
        else:
            answers.append(_match_any(conditions, values.get(key)))
    if any(answer.is_no for answer in answers):
        return NO
    return next((answer for answer in answers if answer.is_unknown), YES)


def _match_any(conditions: Any, value: Any) -> Answer:
    options = conditions if isinstance(conditions, list) else [conditions]
    return combine_any(_match_condition(condition, value) for condition in options)


def _match_condition(condition: Any, value: Any) -> Answer:
    """Match one condition. `value` is None if the message lacks it."""
    if not isinstance(condition, dict):
        return Answer.from_bool(value is not None and condition == value)
    ((name, operand),) = condition.items()
    if name == "exists" or value is None:
        return Answer.from_bool(name == "exists" and operand == (value is not None))
    if name == "anything-but":
        excluded = _match_any(operand, value)
        return excluded if excluded.is_unknown else Answer.from_bool(excluded.is_no)
    if name == "numeric":
        bounds = zip(operand[::2], operand[1::2], strict=True)
        return Answer.from_bool(isinstance(value, int) and all(_NUMERIC[op](value, n) for op, n in bounds))
    if name in _TEXT and isinstance(operand, str):
        return Answer.from_bool(isinstance(value, str) and _TEXT[name](value, operand))
    return Answer.unknown(f"one uses the operator `{name}`")
