"""Check synthesized templates against AWS quotas before a deploy."""

import json
from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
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
"""Assumed length of an ARN or name that is resolved at deploy time."""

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


@dataclass(frozen=True, slots=True)
class _QuotaUsage:
    """How much of a quota is used. `hint` tells the user how to use less."""

    quota: str
    used: int
    limit: int
    hint: str

    @property
    def is_exceeded(self) -> bool:
        return self.used > self.limit

    def format_violation(self) -> str:
        return f"{self.used} {self.quota} exceeds the quota of {self.limit}; {self.hint}"


def check_quotas(assembly: Path) -> None:
    """Check every template in a cloud assembly directory.

    Raises:
        ConfigurationError: A quota is exceeded. The message has one line per violation.
    """
    if violations := list_violations(assembly.rglob("*.template.json")):
        raise ConfigurationError(*violations)


def list_violations(templates: Iterable[Path]) -> list[str]:
    """Return a line for each quota that the templates of one deployment exceed."""
    violations: list[str] = []
    role_count = 0
    for path in sorted(templates):
        template = json.loads(path.read_text())
        violations.extend(_find_violations(path, template))
        types = [resource["Type"] for resource in template.get("Resources", {}).values()]
        role_count += types.count("AWS::IAM::Role")

    roles = _QuotaUsage(
        "roles per account (IAM)", role_count, MAX_ROLES, "watch fewer stacks from this account"
    )
    if roles.is_exceeded:
        violations.append(roles.format_violation())
    return violations


def _find_violations(path: Path, template: dict[str, Any]) -> Iterator[str]:
    stack = path.name.removesuffix(".template.json")
    for usage in _measure_template(stack, template, path.stat().st_size):
        if usage.is_exceeded:
            yield f"{stack}: {usage.format_violation()}"

    for name, resource in template.get("Resources", {}).items():
        for usage in _measure_resource(resource):
            if usage.is_exceeded:
                yield f"{stack}: {name}: {usage.format_violation()}"

    for role, count in _count_managed_policies(template).items():
        hint = _FEWER_GRANTS_HINT
        if stack.endswith("-fleets") and not role.startswith("Reader"):
            # The fleet's functions have no other permissions that grow with the configuration.
            hint = _FEWER_ROLES_HINT
        usage = _QuotaUsage("managed policies per role (IAM)", count, MAX_POLICIES_PER_ROLE, hint)
        if usage.is_exceeded:
            yield f"{stack}: {role}: {usage.format_violation()}"


def _measure_template(stack: str, template: dict[str, Any], size: int) -> Iterator[_QuotaUsage]:
    if stack.endswith("-fleets"):
        hint = _FEWER_ROLES_HINT
    elif "-scanners-" in stack:
        hint = _FEWER_LISTED_HINT
    else:
        hint = _FEWER_REVERTS_HINT

    resources = len(template.get("Resources", {}))
    outputs = len(template.get("Outputs", {}))
    yield _QuotaUsage("resources per template (CloudFormation)", resources, MAX_TEMPLATE_RESOURCES, hint)
    yield _QuotaUsage("bytes per template (CloudFormation)", size, MAX_TEMPLATE_BYTES, hint)
    yield _QuotaUsage("outputs per template (CloudFormation)", outputs, MAX_TEMPLATE_OUTPUTS, hint)


def _measure_resource(resource: dict[str, Any]) -> Iterator[_QuotaUsage]:
    properties = resource.get("Properties", {})
    if resource["Type"] == "AWS::IAM::Policy":
        size = len(render_with_placeholders(properties["PolicyDocument"]))
        yield _QuotaUsage(
            "characters of inline policy per role (IAM)", size, MAX_INLINE_POLICY_CHARS, _SMALLER_POLICY_HINT
        )
    elif resource["Type"] == "AWS::IAM::ManagedPolicy":
        size = len(render_with_placeholders(properties["PolicyDocument"]))
        yield _QuotaUsage(
            "characters per managed policy (IAM)", size, MAX_MANAGED_POLICY_CHARS, _SMALLER_POLICY_HINT
        )
    elif resource["Type"] == "AWS::Events::EventBus":
        size = len(render_with_placeholders(properties.get("Policy")))
        yield _QuotaUsage(
            "characters per event bus policy (EventBridge)", size, MAX_BUS_POLICY_CHARS, _FEWER_ROLES_HINT
        )
    elif resource["Type"] == "AWS::Lambda::Function":
        variables = properties.get("Environment", {}).get("Variables", {})
        size = len(render_with_placeholders(variables).encode())
        yield _QuotaUsage(
            "bytes of environment per function (Lambda)", size, MAX_ENVIRONMENT_BYTES, _FEWER_REVERTS_HINT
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
