"""Check synthesized templates against AWS quotas before deployment."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

from driftwarden.errors import ConfigurationError

RESOURCES: Final = 500
BYTES: Final = 1_000_000
OUTPUTS: Final = 200
ENVIRONMENT: Final = 4096
INLINE: Final = 10_240
MANAGED: Final = 6144
POLICIES: Final = 10
ROLES: Final = 5000
_LENGTHS: Final = {
    "AWS::Partition": 6,
    "AWS::AccountId": 12,
    "AWS::Region": 14,
    "AWS::URLSuffix": 13,
    "AWS::StackName": 32,
}
_LONGEST: Final = 100
"""Assumed length of an ARN or name that is resolved at deployment."""

_SPREAD: Final = "raise scanner_stacks in [defaults], which moves scanners once"
_FEWER: Final = "enable reverts for fewer stacks, or move some to a separate deployment"
_NAME: Final = "set resource_types, or list fewer secrets and keys"


def check(assembly: Path) -> None:
    """Check every template in a cloud assembly directory.

    Raises:
        ConfigurationError: A quota is exceeded. The message has one line per violation.
    """
    templates = {path: json.loads(path.read_text()) for path in sorted(assembly.glob("*.template.json"))}
    faults = [fault for path, template in templates.items() for fault in _faults(path, template)]
    resources = (each for template in templates.values() for each in template.get("Resources", {}).values())
    roles = sum(resource["Type"] == "AWS::IAM::Role" for resource in resources)
    if roles > ROLES:
        faults.append(_over("roles per account (IAM)", roles, ROLES, "watch fewer stacks from this account"))
    if faults:
        raise ConfigurationError("\n".join(faults))


def _faults(path: Path, template: dict[str, Any]) -> Iterator[str]:
    where = f"{path.name.removesuffix('.template.json')}: "
    remedy = _SPREAD if "-scanners-" in where else _FEWER
    for what, found, limit in (
        ("resources per template (CloudFormation)", len(template.get("Resources", {})), RESOURCES),
        ("bytes per template (CloudFormation)", path.stat().st_size, BYTES),
        ("outputs per template (CloudFormation)", len(template.get("Outputs", {})), OUTPUTS),
    ):
        if found > limit:
            yield where + _over(what, found, limit, remedy)
    for name, resource in template.get("Resources", {}).items():
        for what, found, limit, advice in _sizes(resource):
            if found > limit:
                yield f"{where}{name}: " + _over(what, found, limit, advice)
    for role, count in _attached(template).items():
        if count > POLICIES:
            yield f"{where}{role}: " + _over("managed policies per role (IAM)", count, POLICIES, _FEWER)


def _sizes(resource: dict[str, Any]) -> Iterator[tuple[str, int, int, str]]:
    properties = resource.get("Properties", {})
    if resource["Type"] in ("AWS::IAM::Policy", "AWS::IAM::ManagedPolicy"):
        size = len(rendered(properties["PolicyDocument"]))
        if resource["Type"] == "AWS::IAM::Policy":
            yield "characters of inline policy per role (IAM)", size, INLINE, _NAME
        else:
            yield "characters per managed policy (IAM)", size, MANAGED, _NAME
    if resource["Type"] == "AWS::Lambda::Function":
        variables = properties.get("Environment", {}).get("Variables", {})
        yield (
            "bytes of environment per function (Lambda)",
            len(rendered(variables).encode()),
            ENVIRONMENT,
            _FEWER,
        )


def rendered(value: Any) -> str:
    """Serialize a value as compact JSON with placeholders for intrinsics, to estimate its deployed size."""
    return json.dumps(_filled(value), separators=(",", ":"))


def _filled(value: Any) -> Any:
    if isinstance(value, list):
        return [_filled(item) for item in value]
    if not isinstance(value, dict):
        return value
    if "Fn::Join" in value:
        separator, parts = value["Fn::Join"]
        return str(separator).join(str(_filled(part)) for part in parts)
    if len(value) == 1 and next(iter(value)).startswith(("Fn::", "Ref")):
        return "x" * _LENGTHS.get(str(value.get("Ref")), _LONGEST)
    return {key: _filled(item) for key, item in value.items()}


def _attached(template: dict[str, Any]) -> Counter[str]:
    found: Counter[str] = Counter()
    for resource in template.get("Resources", {}).values():
        if resource["Type"] == "AWS::IAM::ManagedPolicy":
            found.update(role["Ref"] for role in resource["Properties"].get("Roles", []) if "Ref" in role)
    return found


def _over(what: str, found: int, limit: int, remedy: str) -> str:
    return f"{found} {what} exceeds the quota of {limit}; {remedy}"
