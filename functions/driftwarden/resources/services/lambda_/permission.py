"""Lambda permissions. Each is one statement of a function's policy."""

from __future__ import annotations

import json
from typing import Any

from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.batch import BatchRead
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import EmptyResponseError
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.writes import Recreation, Write


def _find_statement(response: Any, context: ResourceRead) -> Any:
    """Return this permission's statement from the function policy, or ABSENT."""
    try:
        statements = json.loads(response.get("Policy") or "")["Statement"]
    except (KeyError, TypeError, ValueError) as error:
        raise EmptyResponseError("lambda:GetPolicy", "a policy document") from error
    for statement in statements:
        if statement.get("Sid") == _get_statement_id(context):
            return statement
    return ABSENT


def _get_statement_id(context: ResourceRead) -> str:
    return context.id.rsplit("|", 1)[-1]


def _get_first(value: Any) -> Any:
    if isinstance(value, list):
        if not value:
            return ABSENT
        return value[0]
    return value


def _convert_principal(value: Any) -> Any:
    if not isinstance(value, dict):
        return value
    for kind in ("Service", "AWS", "Federated"):
        if value.get(kind):
            return _get_first(value[kind])
    return ABSENT


def _convert_url_condition(value: Any) -> Any:
    if _get_first(value) == "true":
        return True
    return ABSENT


def _read_source_arn(context: ResourceRead) -> Any:
    equals = context.get("main.Condition.StringEquals.AWS:SourceArn")
    return _get_first(context.get("main.Condition.ArnLike.AWS:SourceArn", equals))


# No writes: Lambda cannot change a statement, and replacing it would interrupt invocations.

PERMISSION = ResourceType(
    name="AWS::Lambda::Permission",
    not_found_codes=("ResourceNotFoundException",),
    calls=(Call("GetPolicy", {"FunctionName": "{props.FunctionName}"}, result_path=_find_statement),),
    # One policy contains all permissions of a function.
    batches=(BatchRead("GetPolicy", {"FunctionName": "{props.FunctionName}"}, items_path="", item_name=""),),
    properties={
        "Action": Prop(_get_first),
        "EventSourceToken": Prop(_get_first, response_path="Condition.StringEquals.lambda:EventSourceToken"),
        "FunctionName": Prop(response_path="props.FunctionName"),
        "FunctionUrlAuthType": Prop(
            _get_first, response_path="Condition.StringEquals.lambda:FunctionUrlAuthType"
        ),
        "InvokedViaFunctionUrl": Prop(
            _convert_url_condition,
            response_path="Condition.Bool.lambda:InvokedViaFunctionUrl",
        ),
        "Principal": Prop(_convert_principal),
        "PrincipalOrgID": Prop(_get_first, response_path="Condition.StringEquals.aws:PrincipalOrgID"),
        "SourceAccount": Prop(_get_first, response_path="Condition.StringEquals.AWS:SourceAccount"),
        "SourceArn": Prop(read=_read_source_arn),
    },
    recreation=Recreation((Write("AddPermission", {"StatementId": _get_statement_id}),)),
)
