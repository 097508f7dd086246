"""AWS WAF."""

from __future__ import annotations

import binascii
from base64 import b64decode, b64encode
from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final

from driftwarden.model import ABSENT, Record
from driftwarden.resources.cloud_control import PATCH_READS, PATCHED
from driftwarden.resources.comparing import Keyed
from driftwarden.resources.contexts import Reading
from driftwarden.resources.convert import renamed, tag_list
from driftwarden.resources.siblings import Stack, With
from driftwarden.resources.spec import Call, Prop, ResourceType

_Spelling = Callable[[Mapping[str, Any], Any], Any]

_CAN_HOLD_STATEMENTS: Final = ("Statement", "ScopeDownStatement")
_ARN: Final = renamed({"ARN": "Arn"})


def _address(reading: Reading) -> Any:
    """Build GetWebACL parameters from `arn:aws:wafv2:REGION:ACCOUNT:regional/webacl/NAME/ID`."""
    scope, _, path = reading.id.rpartition(":")[2].partition("/webacl/")
    name, _, identifier = path.partition("/")
    if not (scope and name and identifier):
        return ABSENT
    return {"Name": name, "Scope": _scope(reading), "Id": identifier}


def _scope(reading: Reading) -> str:
    return "CLOUDFRONT" if ":global/webacl/" in reading.id else "REGIONAL"


def _rules(reading: Reading) -> list[dict[str, Any]]:
    ours = reading.get("props.Rules", [])
    rules = reading.get("main.Rules", [])
    return [
        {**rule, "Statement": _statement(rule["Statement"], _member(_item(ours, place), "Statement"))}
        if "Statement" in rule
        else rule
        for place, rule in enumerate(rules)
    ]


def _statement(statement: Mapping[str, Any], ours: Any) -> dict[str, Any]:
    """Convert a statement to CloudFormation's format. `declared` is its template counterpart."""
    made = {}
    for kind, body in statement.items():
        spell: _Spelling = _BODIES.get(kind, _nested)
        made[kind] = spell(body, _member(ours, kind)) if isinstance(body, Mapping) else body
    return made


def _nested(body: Mapping[str, Any], ours: Any) -> dict[str, Any]:
    made = dict(body)
    for name in _CAN_HOLD_STATEMENTS:
        if name in made:
            made[name] = _statement(made[name], _member(ours, name))
    if "Statements" in made:
        theirs = _member(ours, "Statements")
        made["Statements"] = [_statement(s, _item(theirs, i)) for i, s in enumerate(made["Statements"])]
    return made


def _reference(body: Mapping[str, Any], _: Any) -> Any:
    return _ARN(body)


def _byte_match(body: Mapping[str, Any], ours: Any) -> dict[str, Any]:
    """Convert the search bytes to text or base64, whichever the template uses."""
    made = {name: member for name, member in body.items() if name != "SearchString"}
    found = body.get("SearchString")
    return made if found is None else made | _search_string(found, ours)


def _search_string(found: bytes, ours: Any) -> dict[str, str]:
    encoded, plain = _member(ours, "SearchStringBase64"), _member(ours, "SearchString")
    if isinstance(encoded, str):
        return {"SearchStringBase64": encoded if _decoded(encoded) == found else _encoded(found)}
    if isinstance(plain, str) and plain.encode() == found:
        return {"SearchString": plain}
    try:
        return {"SearchString": found.decode()}
    except UnicodeDecodeError:
        return {"SearchStringBase64": _encoded(found)}


def _encoded(found: bytes) -> str:
    return b64encode(found).decode("ascii")


def _decoded(text: str) -> bytes | None:
    try:
        return b64decode(text)
    except (binascii.Error, ValueError):
        return None


def _member(value: Any, name: str) -> Any:
    return value.get(name) if isinstance(value, Mapping) else None


def _item(values: Any, place: int) -> Any:
    return values[place] if isinstance(values, list) and place < len(values) else None


_BODIES: Final[Mapping[str, _Spelling]] = {
    "ByteMatchStatement": _byte_match,
    "IPSetReferenceStatement": _reference,
    "RegexPatternSetReferenceStatement": _reference,
    "RuleGroupReferenceStatement": _reference,
}


def _counted(rules: list[Mapping[str, Any]]) -> dict[str, Any]:
    return {"RuleActionOverrides": [{**rule, "ActionToUse": {"Count": {}}} for rule in rules]}


_EXCLUDED = Prop(successor=_counted, evidence="ManagedRuleGroupStatement reference")


def _mitigation(_: Record, __: Stack) -> Iterator[With]:
    """Match the mitigation rule that Shield Advanced adds to protected web ACLs at a fixed priority."""
    yield With("Priority", 10_000_000)


WEB_ACL = ResourceType(
    name="AWS::WAFv2::WebACL",
    service="wafv2",
    gone=("WAFNonexistentItemException",),
    calls=(
        Call("GetWebACL", _address, at="WebACL"),
        Call(
            "ListTagsForResource",
            {"ResourceARN": "{id}"},
            at="TagInfoForResource.TagList",
            into="tags",
            lacking=[],
            absent=("WAFNonexistentItemException",),
        ),
    ),
    properties={
        "ApplicationConfig": Prop(),
        "AssociationConfig": Prop(),
        "CaptchaConfig": Prop(),
        "ChallengeConfig": Prop(),
        "CustomResponseBodies": Prop(empty={}),
        "DataProtectionConfig": Prop(),
        "DefaultAction": Prop(),
        "Description": Prop(empty=""),
        "MonetizationConfig": Prop(),
        "Name": Prop(),
        "OnSourceDDoSProtectionConfig": Prop(),
        "Rules": Prop(
            read=_rules,
            kind=Keyed(("Priority",)),
            owned_by=_mitigation,
            evidence="Rule reference; AWS Shield Advanced, automatic application layer DDoS mitigation",
        ),
        "Rules.*.Statement.ManagedRuleGroupStatement.ExcludedRules": _EXCLUDED,
        "Rules.*.Statement.RuleGroupReferenceStatement.ExcludedRules": _EXCLUDED,
        "Scope": Prop(read=_scope),
        "Tags": Prop(tag_list, at="tags"),
        "TokenDomains": Prop(empty=[]),
        "VisibilityConfig": Prop(),
    },
    asks=PATCH_READS,
    writes=(PATCHED,),
)

RULE_GROUP = ResourceType(
    name="AWS::WAFv2::RuleGroup",
    properties={
        "Rules": Prop(kind=Keyed(("Priority",)), evidence="Rule reference"),
    },
)


TYPES = (
    WEB_ACL,
    RULE_GROUP,
)
