"""A refusal's next step comes from its field, whatever its reason says."""

from functools import partial

import pytest

from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.gate.iam.permission_check import RevertGrants, check_access
from driftwarden.gate.messages.fields import build_plan_entries
from driftwarden.gate.messages.refusals import add_next_steps
from driftwarden.gate.plan_limits import limit_plan
from driftwarden.remediation.model.items import RefusalStep
from driftwarden.remediation.model.plan import PlanScope, RefusedResource
from driftwarden.remediation.plan.planner import plan_stack
from driftwarden.reports.stack_commands import StackCommands
from tests.support.gate.plans import make_refusal
from tests.support.reverts.offline import Case, scan_case
from tests.support.tables import table

QUARANTINE = "arn:aws:iam::aws:policy/AWSCompromisedKeyQuarantineV3"

pytestmark = pytest.mark.usefixtures("requests")


@table(
    "case, step",
    {
        "denied change": (("SQS::Queue", "DelaySeconds", 1, 5), RefusalStep.OWN_REVERT),
        "denied removal": (
            ("SQS::Queue", "Tags", None, [{"Key": "a", "Value": "b"}]),
            RefusalStep.OWN_REVERT,
        ),
        "leaked key": (("IAM::User", "ManagedPolicyArns", None, [QUARANTINE]), RefusalStep.IN_REASON),
        "only a fact": (("RDS::DBInstance", "AllocatedStorage", "20", "50"), RefusalStep.BY_HAND),
    },
)
def test_plan_has_the_next_step_of_a_refusal(case: Case, step: RefusalStep) -> None:
    check = partial(check_access, RevertGrants(resource_types=("AWS::SNS::Topic",)))
    plan = limit_plan(plan_stack(scan_case(case), check), PlanScope(removals=True))
    (entry,) = build_plan_entries(plan, {})["refused"]
    assert entry["nextStep"] == step
    assert entry["reason"].endswith("`driftwarden drift ID --revert`") is (step is RefusalStep.OWN_REVERT)


@pytest.mark.parametrize("step", RefusalStep)
def test_explanation_ends_with_the_command_for_the_step(step: RefusalStep) -> None:
    refusal = RefusedResource.model_validate(make_refusal("Topic", nextStep=step.value))
    commands = StackCommands(StackRef("Shop", "eu-west-1", SourceKind.CDKD))
    why = add_next_steps("Refused", [refusal], ["abc"], commands, "https://status")
    assert ("`driftwarden drift abc" in why) is (step is RefusalStep.OWN_REVERT)
    assert ("`driftwarden explain abc`" in why) is (step is RefusalStep.BY_HAND)


@pytest.mark.parametrize("ids", [[], ["abc"]])
def test_advice_to_run_status_links_the_status_page(ids: list[str]) -> None:
    refusal = RefusedResource.model_validate(make_refusal("Topic", nextStep=RefusalStep.BY_HAND.value))
    commands = StackCommands(StackRef("Shop", "eu-west-1", SourceKind.CDKD))
    why = add_next_steps("Refused", [refusal], ids, commands, "https://status")
    assert ("`driftwarden status Shop`" in why) is (not ids)
    assert why.endswith("or accept it. Status page: https://status") is (not ids)
