"""What voids an approval, and what does not."""

from typing import Any

from driftwarden.remediation.model.changes import find_plan_change
from driftwarden.remediation.model.plan import PlanEntry, PlannedResource, RemovableResource
from tests.support.gate.builders import make_change, make_removal
from tests.support.gate.plans import make_resource
from tests.support.reverts.planning import expect_step, plan_subject
from tests.support.tables import table

LIVE = "the resource's live values changed"
EXPECTED = (
    "the resource's expected values or its physical id changed, as after a stack update or an "
    "expired acceptance"
)
UPDATE = "the revert would now write other values than the plan showed"
RISK = "the revert of DelaySeconds has a risk that the plan did not show"
DEPENDENT = {"path": "Scope", "from": "group", "to": "queue", "reason": "AWS requires it"}
OTHER = make_change("Policy")


def build_step(*others: dict[str, Any], item: dict[str, Any] | None = None, **fields: Any) -> PlanEntry:
    changes = [make_change(**item or {}), *others]
    return PlannedResource.model_validate(
        make_resource("Orders", changes=changes, driftHashes=["own", "other"]) | fields
    )


def build_change(**item: Any) -> PlanEntry:
    return build_step(item=item)


def build_removal(**item: Any) -> PlanEntry:
    return RemovableResource.model_validate(make_removal(**item))


def build_masked(value_hash: str) -> PlanEntry:
    step = build_change(**{"from": "***"})
    step.writes[0].set_masked_hash(value_hash)
    return step


STEP = build_step()


@table(
    "approved, fresh, reason",
    {
        "physical id": (STEP, build_step(physicalId="other"), EXPECTED),
        "type": (STEP, build_step(type="AWS::SNS::Topic"), EXPECTED),
        "further path": (
            STEP,
            build_step(OTHER),
            "the plan now also includes Policy, because the stack was updated or an acceptance or ignore "
            "rule no longer applies",
        ),
        "missing path": (
            build_step(OTHER),
            STEP,
            "the plan no longer includes Policy, because the stack was updated or the drift was accepted",
        ),
        "path that was set back": (build_step(OTHER), build_step(liveHash="new"), LIVE),
        "live value": (STEP, build_change(**{"from": 8}), LIVE),
        "true for 1": (STEP, build_change(to=True), EXPECTED),
        "expected value": (STEP, build_change(to=2), EXPECTED),
        "null for absent": (
            build_step(changes=[{"path": "Tags", "from": 1}]),
            build_step(changes=[{"path": "Tags", "from": 1, "to": None}]),
            EXPECTED,
        ),
        "both values": (STEP, build_change(**{"from": 8, "to": 2}), f"{LIVE} and {EXPECTED}"),
        "unknown written value": (STEP, build_change(writtenHash="a"), UPDATE),
        "written value": (build_change(writtenHash="a"), build_change(writtenHash="b"), UPDATE),
        "read that has since failed": (
            STEP,
            build_step(unread=["Key"]),
            "the revert could not be checked again, because Key could not be read",
        ),
        "read that had failed before": (build_step(unread=["Key"]), build_step(unread=["Key"]), ""),
        "new dependent change": (STEP, build_change(dependents=[DEPENDENT]), UPDATE),
        "value of a dependent change": (
            build_change(dependents=[DEPENDENT]),
            build_change(dependents=[DEPENDENT | {"to": "topic"}]),
            UPDATE,
        ),
        "masked value": (build_masked("a"), build_masked("b"), LIVE),
        "fingerprint": (build_change(to="*** (#1f3a)"), build_change(to="*** (#77aa)"), EXPECTED),
        "reopens access": (STEP, build_change(reopensAccess=True), RISK),
        "restarts": (STEP, build_change(restarts=True), RISK),
        "another mark": (build_change(restarts=True), build_change(reopensAccess=True), RISK),
        "safeguard": (STEP, build_change(safeguardKinds=["replacement"]), RISK),
        "further safeguard": (
            build_change(safeguardKinds=["accepted"]),
            build_change(safeguardKinds=["accepted", "replacement"]),
            RISK,
        ),
        "unknown owner": (STEP, build_change(isOwnerUnknown=True), RISK),
        "removal is refused": (
            build_removal(),
            build_removal(cannot="it is in use"),
            RISK.replace("DelaySeconds", "Tags.by"),
        ),
        "undeclared value": (build_removal(), build_removal(**{"from": "x"}), LIVE),
        "another undeclared path": (
            build_removal(),
            build_removal(path="Tags.x"),
            "the resource's undeclared values changed",
        ),
        "new finding": (STEP, build_step(liveHash="new", driftHashes=["own", "other", "new"]), LIVE),
        "finding with another value": (STEP, build_step(liveHash="new", driftHashes=["own", "new"]), LIVE),
        "first finding": (build_step(driftHashes=[]), build_step(liveHash="new"), LIVE),
    },
)
def test_approval_is_void(approved: PlanEntry, fresh: PlanEntry, reason: str) -> None:
    assert find_plan_change(approved, fresh) == reason


@table(
    "approved, fresh",
    {
        "other drift ended": (STEP, build_step(liveHash="new", driftHashes=["own"])),
        "only a read of one resource has the finding": (
            STEP,
            build_step(driftHashes=["own", "other", "copy"]),
        ),
        "wording of the resource": (STEP, build_step(warnings=["messages are lost"], leftAlone=["Scope"])),
        "wording of an item": (STEP, build_change(reason="r", summary="s", warnings=["w"], severity="high")),
        "wording of a safeguard": (
            build_change(safeguard="one", safeguardKinds=["accepted"]),
            build_change(safeguard="another", safeguardKinds=["accepted"]),
        ),
        "wording of a dependent change": (
            build_change(dependents=[DEPENDENT]),
            build_change(dependents=[DEPENDENT | {"reason": "SQS requires it"}]),
        ),
        "wording of a removal": (build_removal(), build_removal(how="TagQueue")),
        "order of the items": (build_step(OTHER), build_step(changes=[OTHER, make_change()])),
        "guards ended": (build_change(restarts=True, safeguardKinds=["accepted"], isOwnerUnknown=True), STEP),
        "stored plan has no hash of a masked value": (build_masked(""), build_masked("a")),
        "stored plan has no fingerprint": (build_change(to="***"), build_change(to="*** (#77aa)")),
    },
)
def test_approval_stays_valid(approved: PlanEntry, fresh: PlanEntry) -> None:
    assert find_plan_change(approved, fresh) == ""


def plan_delay(timeout: int) -> PlanEntry:
    declared = {"DelaySeconds": 1, "VisibilityTimeout": 30}
    live = {"DelaySeconds": 9, "VisibilityTimeout": timeout}
    return expect_step(
        plan_subject("AWS::SQS::Queue", live, observed=declared, ignored=["VisibilityTimeout"])
    )


@table(
    "before, after, reason",
    {"ended": (60, 30, ""), "new": (30, 60, LIVE), "another value": (60, 90, LIVE)},
)
def test_plan_records_the_drift_that_stays(before: int, after: int, reason: str) -> None:
    assert find_plan_change(plan_delay(before), plan_delay(after)) == reason
