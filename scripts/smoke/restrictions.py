"""All differences between the template that `make install` deploys and that of a smoke test."""

from __future__ import annotations

import json
from typing import Any, Final

from driftwarden.core.errors import DriftwardenError
from scripts.smoke.names import RunNames

_FLEET_START: Final = r"\"fleet\":{"
"""Starts a fleet's settings, which are JSON in a string of the template."""
_BOUNDARY: Final = "SmokeRevertBoundary"


def restrict_template(template: dict[str, Any], names: RunNames) -> dict[str, Any]:
    """Return a copy that watches only the stacks of this run, and can write only to the samples.

    Raises:
        DriftwardenError: The template has changed, so that a restriction would have no effect.
    """
    patterns = json.dumps([names.deployment, f"{names.sample}*"])
    # Escaped like the JSON around it, without the enclosing quotes.
    include = json.dumps(f'"include":{patterns},')[1:-1]
    restricted: dict[str, Any] = json.loads(
        json.dumps(template).replace(_FLEET_START, _FLEET_START + include)
    )

    resources = restricted["Resources"]
    functions = [item for item in resources.values() if "FLEET_WRITER_ARN" in _get_variables(item)]
    machines = [item for item in resources.values() if r"\"discover\"" in json.dumps(item)]
    are_restricted = all(include in json.dumps(item) for item in (*functions, *machines))
    if not functions or not machines or not are_restricted:
        raise DriftwardenError("The template cannot be limited to the samples. Update restrictions.py.")

    writer_arn = _get_variables(functions[0])["FLEET_WRITER_ARN"]
    role = resources[writer_arn["Fn::GetAtt"][0]]
    role["Properties"]["PermissionsBoundary"] = {"Ref": _BOUNDARY}
    resources[_BOUNDARY] = _build_boundary(names)

    for variables in map(_get_variables, resources.values()):
        if "PERSONAL_IDENTITIES" in variables:
            variables["PERSONAL_IDENTITIES"] = _build_personal_identities(names)
    return restricted


def _get_variables(resource: dict[str, Any]) -> dict[str, Any]:
    variables: dict[str, Any] = resource["Properties"].get("Environment", {}).get("Variables", {})
    return variables


def _build_personal_identities(names: RunNames) -> str:
    """One person runs the test, so each of two roles counts as a person."""
    return json.dumps([f"arn:*:sts::*:assumed-role/{role}/*" for role in (names.requester, names.approver)])


def _build_boundary(names: RunNames) -> dict[str, Any]:
    """Cloud Control has no resource-level permissions, but its handlers are subject to the same boundary."""
    samples = [
        {"Fn::Sub": f"arn:${{AWS::Partition}}:{service}:${{AWS::Region}}:${{AWS::AccountId}}:{name}*"}
        for service, name in (("sqs", names.sample), ("logs", f"log-group:{names.sample}"))
    ]
    unscoped = ["cloudformation:GetResource*", "cloudformation:UpdateResource", "logs:Describe*"]
    statements = [
        {"Effect": "Allow", "Action": ["logs:*", "sqs:*"], "Resource": samples},
        {"Effect": "Allow", "Action": unscoped, "Resource": "*"},
    ]
    document = {"Version": "2012-10-17", "Statement": statements}
    return {"Type": "AWS::IAM::ManagedPolicy", "Properties": {"PolicyDocument": document}}
