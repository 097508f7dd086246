"""A revert of one field of a list element keeps the element's undeclared fields, or warns that they go."""

from typing import Any

import pytest

from driftwarden.core.model import Properties
from driftwarden.remediation.plan.step import ResolvedStep
from tests.support.reverts.offline import plan_last_read
from tests.support.scanners import make_record
from tests.support.tables import table

pytestmark = pytest.mark.usefixtures("requests", "skip_writers")

Json = dict[str, Any]

QUEUE = "arn:aws:sqs:eu-west-1:111122223333:jobs"
TARGET: Json = {"Id": "a", "Arn": QUEUE, "Input": '{"a":1}'}
OTHER: Json = {"Id": "b", "Arn": QUEUE}
EDIT: Json = {"Input": '{"a":2}'}
RETRIES: Json = {"RetryPolicy": {"MaximumRetryAttempts": 2}}
GROUP: Json = {"SqsParameters": {"MessageGroupId": "nightly"}}
DEAD_LETTERS: Json = {"DeadLetterConfig": {"Arn": QUEUE}}
SECRET = "q8Zr41vLx0Tt7b"


def plan_rule(*reads: list[Json], declared: Any = (TARGET,)) -> ResolvedStep:
    record = make_record("Events::Rule", {"Targets": list(declared)})
    return plan_last_read(record, *({"Targets": targets} for targets in reads))


def list_removals(planned: ResolvedStep) -> list[str]:
    """Return what the warnings name as removed."""
    texts = [text for item in planned.step.changes for text in item.warnings if "also removes" in text]
    return [text.removeprefix("the revert also removes ").partition(", which")[0] for text in texts]


@table(
    "unedited, added",
    {
        "number": (RETRIES, {}),
        "text": (GROUP, {}),
        "beside an added field": (RETRIES, DEAD_LETTERS),
        "in an object with an added field": (
            RETRIES,
            {"RetryPolicy": {"MaximumRetryAttempts": 2, "MaximumEventAgeInSeconds": 60}},
        ),
    },
)
def test_revert_restores_the_element_as_it_was(unedited: Json, added: Json) -> None:
    planned = plan_rule([TARGET | unedited], [TARGET | unedited | EDIT | added])
    assert planned.desired.values == {"Targets": [TARGET | unedited]}
    assert list_removals(planned) == []


def test_field_stays_with_its_element_when_the_list_is_reordered() -> None:
    earlier = [TARGET | RETRIES, OTHER | GROUP]
    planned = plan_rule(earlier, [OTHER | GROUP, TARGET | RETRIES | EDIT], declared=[TARGET, OTHER])
    assert sorted(planned.desired.values["Targets"], key=lambda target: target["Id"]) == earlier


@pytest.mark.parametrize("others", [[], [OTHER | DEAD_LETTERS], [OTHER, OTHER | {"Id": "c"}]])
def test_field_stays_although_other_elements_were_edited_too(others: list[Json]) -> None:
    planned = plan_rule(
        [OTHER, TARGET | RETRIES], [*others, TARGET | RETRIES | EDIT], declared=[OTHER, TARGET]
    )
    assert TARGET | RETRIES in planned.desired.values["Targets"]


def test_field_of_a_nested_list_stays() -> None:
    def build(**fields: Any) -> Properties:
        rule = {"RuleName": "daily", "TargetBackupVault": "main", "ScheduleExpression": "cron(0 5 * * ? *)"}
        return {"BackupPlan": {"BackupPlanName": "shop", "BackupPlanRule": [rule | fields]}}

    copies = [{"DestinationBackupVaultArn": "arn:aws:backup:eu-west-1:111122223333:backup-vault:spare"}]
    edited = build(CopyActions=copies, ScheduleExpression="cron(0 6 * * ? *)")
    planned = plan_last_read(make_record("Backup::BackupPlan", build()), build(CopyActions=copies), edited)
    assert planned.desired.values == build(CopyActions=copies)


def test_object_that_follows_the_edited_field_is_removed_whole() -> None:
    def build(group: str) -> Properties:
        stickiness = {"Enabled": True, "DurationSeconds": 60}
        forward = {"TargetGroups": [{"TargetGroupArn": group}], "TargetGroupStickinessConfig": stickiness}
        return {"Actions": [{"Type": "forward", "TargetGroupArn": group, "ForwardConfig": forward}]}

    declared = {"Actions": [{"Type": "forward", "TargetGroupArn": "blue"}]}
    record = make_record("ElasticLoadBalancingV2::ListenerRule", declared)
    planned = plan_last_read(record, build("blue"), build("green"))
    assert planned.desired.values == declared
    assert "TargetGroupStickinessConfig" in list_removals(planned)[0]


@pytest.mark.parametrize("values", [{"PathPatternConfig": {"Values": ["/api/*"]}}, {"Values": ["/api/*"]}])
def test_values_that_aws_derives_for_a_condition_get_no_warning(values: Json) -> None:
    declared = {"Conditions": [{"Field": "path-pattern"} | values]}
    live = {"Field": "path-pattern", "PathPatternConfig": {"Values": ["/v2/*"]}, "Values": ["/v2/*"]}
    record = make_record("ElasticLoadBalancingV2::ListenerRule", declared)
    planned = plan_last_read(record, {"Conditions": [live]})
    assert planned.desired.values == declared
    assert list_removals(planned) == []


@pytest.mark.parametrize("scans", [1, 2], ids=["no snapshot", "snapshot of the edited element"])
def test_each_removal_has_a_warning_if_no_snapshot_has_the_earlier_element(scans: int) -> None:
    planned = plan_rule(*[[TARGET | RETRIES | DEAD_LETTERS | EDIT]] * scans)
    assert planned.desired.values == {"Targets": [TARGET]}
    (names,) = list_removals(planned)
    assert "RetryPolicy" in names
    assert "DeadLetterConfig" in names


def test_value_that_aws_masks_is_not_written_back() -> None:
    masked = {"HttpParameters": {"HeaderParameters": {"Authorization": "****"}}}
    planned = plan_rule([TARGET | RETRIES | masked], [TARGET | RETRIES | masked | EDIT])
    assert planned.desired.values == {"Targets": [TARGET | RETRIES]}
    assert "HttpParameters" in list_removals(planned)[0]


@pytest.mark.parametrize("has_snapshot", [False, True])
def test_secret_in_an_undeclared_field_is_not_shown(has_snapshot: bool) -> None:
    target = TARGET | {"SqsParameters": {"MessageGroupId": f"https://app:{SECRET}@db.example"}}
    planned = plan_rule(*[[target]] * has_snapshot, [target | EDIT])
    assert (planned.desired.values == {"Targets": [target]}) is has_snapshot
    assert SECRET not in f"{planned.step.to_dict()} {planned.risks}"


@pytest.mark.parametrize("is_added", [False, True])
def test_plan_claims_to_undo_a_credential_only_if_it_removes_it(is_added: bool) -> None:
    target = TARGET | {"SqsParameters": {"MessageGroupId": f"https://app:{SECRET}@db.example"}}
    planned = plan_rule([TARGET if is_added else target], [target | EDIT])
    assert (SECRET not in str(planned.desired.values)) is is_added
    assert ("credential" in str(planned.step.to_dict())) is is_added
