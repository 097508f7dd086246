"""Check synthesized templates against AWS quotas before deployment."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

from driftwarden.core.errors import ConfigurationError

MAX_TEMPLATE_RESOURCES: Final = 500
MAX_TEMPLATE_BYTES: Final = 1_000_000
MAX_TEMPLATE_OUTPUTS: Final = 200
MAX_ENVIRONMENT_BYTES: Final = 4096
MAX_INLINE_POLICY_CHARS: Final = 10_240
MAX_MANAGED_POLICY_CHARS: Final = 6144
MAX_POLICIES_PER_ROLE: Final = 10
MAX_BUS_POLICY_CHARS: Final = 10_240
MAX_ROLES: Final = 5000
_PSEUDO_PARAMETER_LENGTHS: Final = {
    "AWS::Partition": 6,
    "AWS::AccountId": 12,
    "AWS::Region": 14,
    "AWS::URLSuffix": 13,
    "AWS::StackName": 32,
}
DEFAULT_TOKEN_LENGTH: Final = 100
"""Assumed length of an ARN or name that is resolved at deployment."""

_FEWER_LISTED_HINT: Final = "watch some of the listed stacks with a fleet"
_FEWER_REVERTS_HINT: Final = "enable reverts for fewer stacks, or move some to a separate deployment"
_FEWER_GRANTS_HINT: Final = (
    "list fewer extra_read_actions, extra_write_actions or pass_roles, use patterns in secrets, "
    f"or {_FEWER_REVERTS_HINT}"
)
_SMALLER_POLICY_HINT: Final = "set resource_types, use patterns in secrets, or list fewer keys"
_FEWER_ROLES_HINT: Final = (
    "set organization_id instead of role_arns, or move accounts to a separate deployment"
)


def check_quotas(assembly: Path) -> None:
    """Check every template in a cloud assembly directory.

    Raises:
        ConfigurationError: A quota is exceeded. The message has one line per violation.
    """
    templates = {path: json.loads(path.read_text()) for path in sorted(assembly.rglob("*.template.json"))}
    violations = [
        violation for path, template in templates.items() for violation in _find_violations(path, template)
    ]
    resources = (
        resource for template in templates.values() for resource in template.get("Resources", {}).values()
    )
    roles = sum(resource["Type"] == "AWS::IAM::Role" for resource in resources)
    if roles > MAX_ROLES:
        violations.append(
            _format_violation(
                "roles per account (IAM)", roles, MAX_ROLES, "watch fewer stacks from this account"
            )
        )
    if violations:
        raise ConfigurationError(*violations)


def _find_violations(path: Path, template: dict[str, Any]) -> Iterator[str]:
    prefix = f"{path.name.removesuffix('.template.json')}: "
    hint = _FEWER_LISTED_HINT if "-scanners-" in prefix else _FEWER_REVERTS_HINT
    if prefix.endswith("-fleets: "):
        hint = _FEWER_ROLES_HINT
    for quota, usage, limit in (
        (
            "resources per template (CloudFormation)",
            len(template.get("Resources", {})),
            MAX_TEMPLATE_RESOURCES,
        ),
        ("bytes per template (CloudFormation)", path.stat().st_size, MAX_TEMPLATE_BYTES),
        ("outputs per template (CloudFormation)", len(template.get("Outputs", {})), MAX_TEMPLATE_OUTPUTS),
    ):
        if usage > limit:
            yield prefix + _format_violation(quota, usage, limit, hint)
    for name, resource in template.get("Resources", {}).items():
        for quota, usage, limit, advice in _measure_resource(resource):
            if usage > limit:
                yield f"{prefix}{name}: " + _format_violation(quota, usage, limit, advice)
    for role, count in _count_managed_policies(template).items():
        if count > MAX_POLICIES_PER_ROLE:
            # The fleet's functions have no other permissions that grow with the configuration.
            is_fleet_function = prefix.endswith("-fleets: ") and not role.startswith("Reader")
            hint = _FEWER_ROLES_HINT if is_fleet_function else _FEWER_GRANTS_HINT
            yield f"{prefix}{role}: " + _format_violation(
                "managed policies per role (IAM)", count, MAX_POLICIES_PER_ROLE, hint
            )


def _measure_resource(resource: dict[str, Any]) -> Iterator[tuple[str, int, int, str]]:
    properties = resource.get("Properties", {})
    if resource["Type"] in ("AWS::IAM::Policy", "AWS::IAM::ManagedPolicy"):
        size = len(render_with_placeholders(properties["PolicyDocument"]))
        if resource["Type"] == "AWS::IAM::Policy":
            yield (
                "characters of inline policy per role (IAM)",
                size,
                MAX_INLINE_POLICY_CHARS,
                _SMALLER_POLICY_HINT,
            )
        else:
            yield "characters per managed policy (IAM)", size, MAX_MANAGED_POLICY_CHARS, _SMALLER_POLICY_HINT
    if resource["Type"] == "AWS::Events::EventBus":
        size = len(render_with_placeholders(properties.get("Policy")))
        yield "characters per event bus policy (EventBridge)", size, MAX_BUS_POLICY_CHARS, _FEWER_ROLES_HINT
    if resource["Type"] == "AWS::Lambda::Function":
        variables = properties.get("Environment", {}).get("Variables", {})
        yield (
            "bytes of environment per function (Lambda)",
            len(render_with_placeholders(variables).encode()),
            MAX_ENVIRONMENT_BYTES,
            _FEWER_REVERTS_HINT,
        )


def render_with_placeholders(value: Any) -> str:
    """Serialize a value as compact JSON with placeholders for intrinsics, to estimate its deployed size."""
    return json.dumps(_replace_intrinsics(value), separators=(",", ":"))


def _replace_intrinsics(value: Any) -> Any:
    if isinstance(value, list):
        return [_replace_intrinsics(item) for item in value]
    if not isinstance(value, dict):
        return value
    if "Fn::Join" in value:
        separator, parts = value["Fn::Join"]
        return str(separator).join(str(_replace_intrinsics(part)) for part in parts)
    if len(value) == 1 and next(iter(value)).startswith(("Fn::", "Ref")):
        return "x" * _PSEUDO_PARAMETER_LENGTHS.get(str(value.get("Ref")), DEFAULT_TOKEN_LENGTH)
    return {key: _replace_intrinsics(item) for key, item in value.items()}


def _count_managed_policies(template: dict[str, Any]) -> Counter[str]:
    usage: Counter[str] = Counter()
    for name, resource in template.get("Resources", {}).items():
        usage[name] += len(resource.get("Properties", {}).get("ManagedPolicyArns", ()))
        if resource["Type"] == "AWS::IAM::ManagedPolicy":
            usage.update(role["Ref"] for role in resource["Properties"].get("Roles", []) if "Ref" in role)
    return usage


def _format_violation(quota: str, usage: int, limit: int, hint: str) -> str:
    return f"{usage} {quota} exceeds the quota of {limit}; {hint}"
