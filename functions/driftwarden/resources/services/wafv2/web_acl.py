"""Web ACLs, with their rule groups, IP sets and logging.

The nested statements of rules are converted from the API's format to CloudFormation's.
"""

import re
from base64 import b64decode, b64encode
from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final

from driftwarden.core.model import ABSENT, UNKNOWN, Properties, ResourceState
from driftwarden.core.severity import SeverityLevel
from driftwarden.resources.cloud_control import CLOUD_CONTROL_WRITE
from driftwarden.resources.spec.attached_policies import build_optional_policy
from driftwarden.resources.spec.children import ChildCollection, DeclaredBy, ParentType
from driftwarden.resources.spec.citations import RECORDED, SCHEMA_DESCRIPTION
from driftwarden.resources.spec.comparison import KeyedList
from driftwarden.resources.spec.converters import rename_fields, tag_list
from driftwarden.resources.spec.dependencies import mutually_exclusive
from driftwarden.resources.spec.identity import DeployedResource
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import SiblingLookup, mapping_or_empty
from driftwarden.resources.spec.tagging_api import build_arn_template, build_tags_call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import Model, UpdateHandler, find_objects
from driftwarden.resources.spec.warnings import RevertWarning, removes_elements
from driftwarden.resources.spec.watched import WatchedField

_NEVER_DEFAULTED: Final = Prop(never_defaulted=True, evidence=SCHEMA_DESCRIPTION)

_StatementConverter = Callable[[Mapping[str, Any], Any], Any]

_NESTED_STATEMENT_FIELDS: Final = ("Statement", "ScopeDownStatement")
_ARN: Final = rename_fields({"ARN": "Arn"})


def _parse_web_acl_arn(context: ResourceRead) -> Any:
    """Build GetWebACL parameters from `arn:aws:wafv2:REGION:ACCOUNT:regional/webacl/NAME/ID`."""
    scope, _, path = context.id.rpartition(":")[2].partition("/webacl/")
    name, _, identifier = path.partition("/")
    if not (scope and name and identifier):
        return ABSENT
    return {"Name": name, "Scope": _get_scope(context), "Id": identifier}


def _get_scope(context: ResourceRead) -> str:
    if ":global/webacl/" in context.id:
        return "CLOUDFRONT"
    return "REGIONAL"


def _convert_to_count_overrides(rules: list[Mapping[str, Any]]) -> dict[str, Any]:
    return {"RuleActionOverrides": [{**rule, "ActionToUse": {"Count": {}}} for rule in rules]}


_EXCLUDED = Prop(
    never_defaulted=True,
    successor=_convert_to_count_overrides,
    evidence="ManagedRuleGroupStatement reference",
)


_SHIELD_PRIORITY: Final = 10_000_000
_SHIELD_GROUP: Final = re.compile(
    r":(?P<owner>\d+):\w+/rulegroup/ShieldMitigationRuleGroup_(?P<customer>\d*)"
)


def _match_shield_rule(record: ResourceState, _: SiblingLookup) -> Iterator[Any]:
    """Match the rule that Shield Advanced adds: a reference to its own rule group, at a fixed priority."""

    def is_shield_rule(rule: Any) -> bool:
        reference = get_path(rule, "Statement.RuleGroupReferenceStatement")
        # Shield sets only the group's ARN, and no overrides.
        fields = [item for item in mapping_or_empty(reference).values() if item]
        if len(fields) != 1:
            return False

        group = _SHIELD_GROUP.search(str(fields[0]))
        if group is None:
            return False
        # Anyone can give a group this name, but Shield's group is in another account.
        if group["owner"] == group["customer"] or f":{group['owner']}:" in record.physical_id:
            return False
        return rule.get("Priority") == _SHIELD_PRIORITY and get_path(rule, "OverrideAction.Count") is ABSENT

    yield is_shield_rule


def _build_web_acl_arn(acl: DeployedResource) -> str:
    """Build the ARN from CloudFormation's id, `name|id|scope`."""
    scope = "regional"
    if acl.fill("{id.2}") == "CLOUDFRONT":
        scope = "global"
    return acl.fill(build_arn_template("wafv2", scope + "/webacl/{id.0}/{id.1}"))


def _choose_search_strings(model: Model, stored: Properties) -> None:
    """Keep one of the two forms in which AWS returns a search string. Only Base64 preserves binary data.

    `model` is the resource to write, and `stored` is what Cloud Control returned. Base64 is kept, unless it
    is still a live value while the text differs from it, which means that the revert changed only the text.
    """
    returned = [match.get("SearchStringBase64") for match in find_objects(stored, "ByteMatchStatement")]
    for match in find_objects(model, "ByteMatchStatement"):
        text = match.get("SearchString")
        encoded = match.get("SearchStringBase64")
        if text is not None and encoded is not None:
            is_outdated = encoded in returned and b64decode(encoded).decode(errors="replace") != text
            if is_outdated:
                del match["SearchStringBase64"]
            else:
                del match["SearchString"]


_HANDLER: Final = UpdateHandler(
    finalize_model=_choose_search_strings, evidence="cloudformation-coverage-roadmap, report 2537"
)

_GET_LOGGING = Call(
    "GetLoggingConfiguration",
    {"ResourceArn": lambda read: read.get("live.Arn", read.id)},  # Cloud Control's id is no ARN.
    result_path="LoggingConfiguration",
)
_LOGGING = ChildCollection(
    name="Logging",
    calls=(_GET_LOGGING,),
    list_children=lambda read: list(filter(None, [read.fetch(_GET_LOGGING)])),
    declared_by=(DeclaredBy("AWS::WAFv2::LoggingConfiguration", parent="ResourceArn"),),
    is_implicit=lambda logging, _: bool(logging.get("ManagedByFirewallManager")),
    is_optional=True,
    created_by="PutLoggingConfiguration",
    level=SeverityLevel.MEDIUM,
    effect="Added logging copies the headers of requests to a destination",
    removal="an investigation may need the logs",
)


def _read_rules(context: ResourceRead) -> list[dict[str, Any]]:
    """Return the live rules. A search string gets the form that the rule at the same position declares."""
    declared = context.get("props.Rules", [])
    rules = []
    for index, live_rule in enumerate(context.get("main.Rules", [])):
        rule = dict(live_rule)
        if "Statement" in rule:
            declared_statement = get_path(declared, f"{index}.Statement")
            rule["Statement"] = _convert_statement(rule["Statement"], declared_statement)
        rules.append(rule)
    return rules


def _convert_statement(statement: Mapping[str, Any], declared: Any) -> dict[str, Any]:
    """Convert a statement to CloudFormation's format. `declared` is its template counterpart."""
    result = dict(statement)
    for kind, body in statement.items():
        if isinstance(body, Mapping):
            convert: _StatementConverter = _CONVERTERS.get(kind, _convert_nested)
            result[kind] = convert(body, get_path(declared, kind))
    return result


def _convert_nested(body: Mapping[str, Any], declared: Any) -> dict[str, Any]:
    result = dict(body)
    for name in _NESTED_STATEMENT_FIELDS:
        if name in result:
            result[name] = _convert_statement(result[name], get_path(declared, name))
    if "Statements" in result:
        result["Statements"] = [
            _convert_statement(statement, get_path(declared, f"Statements.{index}"))
            for index, statement in enumerate(result["Statements"])
        ]
    return result


def _convert_reference(body: Mapping[str, Any], _: Any) -> Any:
    return _ARN(body)


def _convert_byte_match(body: Mapping[str, Any], declared: Any) -> dict[str, Any]:
    """Convert the search bytes to text or base64, whichever the template uses."""
    result = {name: value for name, value in body.items() if name != "SearchString"}
    data = body.get("SearchString")
    if data is None:
        return result
    return result | _convert_search_string(data, declared)


def _convert_search_string(data: bytes, declared: Any) -> dict[str, str]:
    encoded = get_path(declared, "SearchStringBase64")
    plain = get_path(declared, "SearchString")
    if isinstance(encoded, str):
        if _decode_base64(encoded) == data:
            return {"SearchStringBase64": encoded}
        return {"SearchStringBase64": _encode_base64(data)}
    if isinstance(plain, str) and plain.encode() == data:
        return {"SearchString": plain}

    try:
        return {"SearchString": data.decode()}
    except UnicodeDecodeError:
        return {"SearchStringBase64": _encode_base64(data)}


def _encode_base64(data: bytes) -> str:
    return b64encode(data).decode("ascii")


def _decode_base64(text: str) -> bytes | None:
    try:
        return b64decode(text)
    except ValueError:
        return None


_CONVERTERS: Final[Mapping[str, _StatementConverter]] = {
    "ByteMatchStatement": _convert_byte_match,
    "IPSetReferenceStatement": _convert_reference,
    "RegexPatternSetReferenceStatement": _convert_reference,
    "RuleGroupReferenceStatement": _convert_reference,
}

WEB_ACL = ParentType(
    name="AWS::WAFv2::WebACL",
    reader_id=_build_web_acl_arn,
    attributes={"Arn": _build_web_acl_arn},
    not_found_codes=("WAFNonexistentItemException",),
    calls=(
        Call("GetWebACL", _parse_web_acl_arn, result_path="WebACL"),
        build_tags_call(
            "ListTagsForResource",
            {"ResourceARN": "{id}"},
            "TagInfoForResource.TagList",
            ("WAFNonexistentItemException",),
            default=[],
        ),
    ),
    children=(_LOGGING,),
    uncaptured=("ApplicationConfig", "DataProtectionConfig", "MonetizationConfig"),
    non_schema_fields={
        "ChallengeJavascriptSdkInjection": WatchedField(
            "AssociationConfig.ChallengeJavascriptSdkInjection", empty={}, derived_from=("AssociationConfig",)
        )
    },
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
        "OnSourceDDoSProtectionConfig.ALBLowReputationMode": Prop(
            initial_value="ACTIVE_UNDER_DDOS", evidence=RECORDED
        ),
        "Rules": Prop(
            read=_read_rules,
            kind=KeyedList(("Priority",)),
            owned_by=_match_shield_rule,
            evidence="Rule reference; AWS Shield Advanced, automatic application layer DDoS mitigation",
        ),
        "Rules.*.Statement.ManagedRuleGroupStatement.ExcludedRules": _EXCLUDED,
        "Rules.*.Statement.ManagedRuleGroupStatement.RuleActionOverrides": _NEVER_DEFAULTED,
        "Rules.*.Statement.ManagedRuleGroupStatement.ScopeDownStatement": _NEVER_DEFAULTED,
        "Rules.*.Statement.RateBasedStatement.ScopeDownStatement": _NEVER_DEFAULTED,
        "Rules.*.Statement.RuleGroupReferenceStatement.ExcludedRules": _EXCLUDED,
        "Rules.*.Statement.RuleGroupReferenceStatement.RuleActionOverrides": _NEVER_DEFAULTED,
        "Scope": Prop(read=_get_scope),
        "Tags": Prop(tag_list, response_path="tags"),
        "TokenDomains": Prop(empty=[]),
        "VisibilityConfig": Prop(),
    },
    dependencies=mutually_exclusive(
        "DefaultAction.Allow", "DefaultAction.Block", evidence="DefaultAction reference"
    ),
    writes=(CLOUD_CONTROL_WRITE,),
    update_handler=_HANDLER,
)

WEB_ACL_ASSOCIATION = ResourceType(
    name="AWS::WAFv2::WebACLAssociation",
    # Cloud Control repeats the web ACL in the identifier, whichever one protects the resource.
    supplement=ResourceType(
        name="AWS::WAFv2::WebACLAssociation",
        not_found_codes=("WAFNonexistentItemException",),
        calls=(Call("GetWebACLForResource", {"ResourceArn": "{id.0}"}),),
        properties={"WebACLArn": Prop(response_path="WebACL.ARN", empty="")},
    ),
    read_formats={"WebACLArn": 1},
    properties={
        "WebACLArn": Prop(
            refuse="Driftwarden cannot associate a web ACL. Associate the expected one with `aws wafv2 "
            "associate-web-acl`",
            evidence="registry schema: the web ACL is a part of the identifier",
        )
    },
)

RULE_GROUP = ParentType(
    name="AWS::WAFv2::RuleGroup",
    service="wafv2",
    children=(
        build_optional_policy(
            "GetPermissionPolicy",
            {"ResourceArn": "{live.Arn}"},
            "Policy",
            "WAFNonexistentItemException",
            arn="{live.Arn}",
        ),
    ),
    properties={
        "AvailableLabels": Prop(initial_value=UNKNOWN, evidence="RuleGroup reference"),
        "ConsumedLabels": Prop(initial_value=UNKNOWN, evidence="RuleGroup reference"),
        "Rules": Prop(kind=KeyedList(("Priority",)), evidence="Rule reference"),
    },
    update_handler=_HANDLER,
)

IP_SET = ResourceType(
    name="AWS::WAFv2::IPSet",
    properties={
        "Addresses": Prop(
            warn=RevertWarning(
                "WAF rules that use the IP set no longer block or allow the added addresses",
                removes_elements,
                safeguard="the revert may remove a block on access",
                reopens_access=True,
            )
        )
    },
)


LOGGING_CONFIGURATION = ResourceType(
    name="AWS::WAFv2::LoggingConfiguration",
    properties={"LoggingFilter": Prop(never_defaulted=True, evidence="PutLoggingConfiguration reference")},
)
