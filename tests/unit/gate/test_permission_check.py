"""Which writes the planner refuses, or warns about, because the revert role lacks a permission."""

import re
from dataclasses import replace
from typing import Any
from unittest.mock import Mock, patch

from driftwarden.gate.iam.pass_role import list_service_principals
from driftwarden.gate.iam.permission_check import RevertGrants, check_access
from driftwarden.remediation.permissions.required_access import Access
from tests.support.scanners import make_record
from tests.support.tables import table

MODULE = "driftwarden.gate.iam.permission_check"
FUNCTION = "Lambda::Function"
ROLE = "arn:aws:iam::111122223333:role/path/worker"
ADMIN = "OrganizationAccountAccessRole"
GRANTS = RevertGrants(resource_types=("AWS::Lambda::Function",))
MAY_PASS = replace(GRANTS, extra_actions=("IAM:passrole",))
NO_ACCESS = Access(set(), set())
PASSES_ROLE = Access(set(), {ROLE})


def check(
    grants: RevertGrants, kind: str, required: Access, possible: Access = NO_ACCESS, **live: Any
) -> tuple[str, list[str]]:
    """Return the refusal and the warnings for a dry run that needs this access."""
    update = Mock(record=make_record(kind, {}), live=live, desired={}, requests=[], warnings=[])
    with (
        patch(f"{MODULE}.list_required_access", return_value=required),
        patch(f"{MODULE}.list_possible_access", return_value={"Name": possible}),
    ):
        # A copy has no cached properties from another row.
        blocker = check_access(replace(grants), update, str)
    return blocker.reason if blocker else "", update.warnings


@table(
    "grants, kind, required, settings",
    {
        "granted action": (GRANTS, FUNCTION, Access({"lambda:TagResource"}, set()), []),
        "missing action": (
            GRANTS,
            FUNCTION,
            Access({"ecs:UpdateService"}, set()),
            ["extra_write_actions"],
        ),
        "no role may be passed": (GRANTS, FUNCTION, PASSES_ROLE, ["extra_write_actions", "pass_roles"]),
        "any role may be passed": (MAY_PASS, FUNCTION, PASSES_ROLE, []),
        "listed role": (replace(MAY_PASS, pass_roles=("worker",)), FUNCTION, PASSES_ROLE, []),
        "unlisted role": (replace(MAY_PASS, pass_roles=("other",)), FUNCTION, PASSES_ROLE, ["pass_roles"]),
        "service of another type": (MAY_PASS, "ECS::Service", PASSES_ROLE, ["pass_roles_to"]),
        "listed service": (
            replace(MAY_PASS, pass_roles_to=("ecs.amazonaws.com",)),
            "ECS::Service",
            PASSES_ROLE,
            [],
        ),
        "default types": (replace(MAY_PASS, resource_types=()), FUNCTION, PASSES_ROLE, []),
        "service without roles": (MAY_PASS, "SQS::Queue", PASSES_ROLE, []),
    },
)
def test_refusal_names_the_missing_settings(
    grants: RevertGrants, kind: str, required: Access, settings: list[str]
) -> None:
    refusal, _ = check(grants, kind, required)
    assert re.findall(r"`(\w+) = ", refusal) == settings
    assert bool(refusal) is bool(settings)


@table(
    "kind, passed, live, is_refused",
    {
        "passed": (FUNCTION, {ADMIN}, {}, True),
        "changed, in lower case": ("IAM::Role", set(), {"RoleName": ADMIN.lower()}, True),
        "has the policy": ("IAM::Policy", set(), {"Roles": ["App", ADMIN]}, True),
        "ordinary role": ("IAM::Role", set(), {"RoleName": "worker"}, False),
        "only named outside IAM": (FUNCTION, set(), {"RoleName": ADMIN}, False),
    },
)
def test_administrative_role(kind: str, passed: set[str], live: dict[str, Any], is_refused: bool) -> None:
    refusal, _ = check(MAY_PASS, kind, Access(set(), passed), **live)
    assert ("administrative role" in refusal) is is_refused


@table(
    "possible, count",
    {
        "no doubt": (NO_ACCESS, 0),
        "action that may be needed": (Access({"kms:CreateGrant"}, set()), 1),
    },
)
def test_possible_denial_is_a_warning(possible: Access, count: int) -> None:
    refusal, warnings = check(GRANTS, FUNCTION, NO_ACCESS, possible)
    assert (refusal, len(warnings)) == ("", count)


def test_roles_are_not_passed_to_custom_resources() -> None:
    assert list_service_principals(["Custom::Glue", "AWS::Lambda::Function"]) == ("lambda.amazonaws.com",)
