"""Give MiniStack one organization that existing accounts can join. By itself, each account has its own.

This module runs inside the emulator's process. An invited account joins at once. An event bus gets the
policy of its template, without which it takes no event from a member.
"""

import json
from typing import Any

from ministack.core import iam_evaluator
from ministack.core.responses import get_account_id, get_region, request_scope
from ministack.services import eventbridge, organizations
from ministack.services.cloudformation import provisioners

_ORGANIZATION = "o-abcdefghij"
_management_accounts: dict[str, str] = {}
"""By member account."""

_original_describe = organizations._DISPATCH["DescribeOrganization"]
_original_create_bus = provisioners._RESOURCE_HANDLERS["AWS::Events::EventBus"]["create"]
_original_resolve = iam_evaluator._resolve_condition_key


def install() -> None:
    """Apply the additions."""
    organizations._DISPATCH["InviteAccountToOrganization"] = _invite
    organizations._DISPATCH["DescribeOrganization"] = _describe
    iam_evaluator._resolve_condition_key = _resolve_condition_key
    provisioners._RESOURCE_HANDLERS["AWS::Events::EventBus"]["create"] = _create_bus


def _create_bus(logical_id: str, properties: dict[str, Any], stack_name: str) -> Any:
    name, attributes = _original_create_bus(logical_id, properties, stack_name)
    if policy := properties.get("Policy"):
        eventbridge._put_permission({"EventBusName": name, "Policy": json.dumps(policy)})
    return name, attributes


def _invite(request: dict[str, Any]) -> Any:
    organizations._ensure_org()
    organizations._orgs["self"]["Id"] = _ORGANIZATION
    account, management = request["Target"]["Id"], get_account_id()
    organizations._accounts[account] = organizations._accounts[management] | {"Id": account, "Name": account}
    _management_accounts.update(dict.fromkeys((account, management), management))
    return organizations._json(200, {})


def _describe(request: dict[str, Any]) -> Any:
    account = get_account_id()
    with request_scope(_management_accounts.get(account, account), get_region()):
        return _original_describe(request)


def _resolve_condition_key(name: str, context: Any) -> Any:
    """Every caller is in the organization. A resource is in it only if its account was invited."""
    key = name.lower()
    if key == "aws:principalorgid":
        return _ORGANIZATION
    if key.startswith("aws:resourceorg") and (path := _find_path(context.resource_arn)):
        return {"aws:resourceorgid": _ORGANIZATION, "aws:resourceorgpaths": [path]}[key]
    return _original_resolve(name, context)


def _find_path(arn: str) -> str | None:
    """Return the path of a resource's account, such as `o-abcdefghij/r-ab12/ou-ab12-11111111/`."""
    account = iam_evaluator._account_from_arn(arn)
    if account not in _management_accounts:
        return None
    with request_scope(_management_accounts[account], get_region()):
        parents = [organizations._accounts[account]["_ParentId"]]
        while unit := organizations._ous.get(parents[0]):
            parents.insert(0, unit["_ParentId"])
    return "/".join([_ORGANIZATION, *parents, ""])
