"""Convert the nested statements of a web ACL's rules from the API's format to CloudFormation's."""

from __future__ import annotations

from base64 import b64decode, b64encode
from collections.abc import Callable, Mapping
from typing import Any, Final

from driftwarden.resources.spec.converters import rename_fields
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.responses import get_path

_StatementConverter = Callable[[Mapping[str, Any], Any], Any]

_NESTED_STATEMENT_FIELDS: Final = ("Statement", "ScopeDownStatement")
_ARN: Final = rename_fields({"ARN": "Arn"})


def read_rules(context: ResourceRead) -> list[dict[str, Any]]:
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
