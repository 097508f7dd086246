"""Which findings of an edit the offered revert and `accept` name."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import pytest

from driftwarden.core.finding_status import Certainty, ChangeActor
from driftwarden.core.findings import Finding, Kind, Suppression, SuppressionKind
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.severity import SeverityLevel
from driftwarden.reports.offers import select_offer
from driftwarden.reports.stack_commands import StackCommands
from driftwarden.wording.description import Entry, FindingView, describe_edits
from tests.support.scanners import REF, make_record, scan_offline

COMMANDS = StackCommands(REF)
FOREIGN_LAYER = "arn:aws:lambda:us-east-1:444455556666:layer:tap:1"
ROLE = "arn:aws:iam::111122223333:role/"
FUNCTION = {
    "Handler": "index.handler",
    "MemorySize": 256,
    "Timeout": 30,
    "Description": "deployed",
    "Role": f"{ROLE}worker",
    "ReservedConcurrentExecutions": 10,
    "Layers": [],
    "Environment": {"Variables": {"RETRY_SECONDS": "5", "API_KEY": "Blue7-Harbor-Quartz-91"}},
}
HTTPS = {"IpProtocol": "tcp", "FromPort": 443, "ToPort": 443, "CidrIp": "10.0.0.0/8"}
SSH = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "CidrIp": "0.0.0.0/0"}
RDP = SSH | {"FromPort": 3389, "ToPort": 3389}


def scan(resource_type: str, declared: Mapping[str, Any], **edited: Any) -> list[Finding]:
    record = make_record(resource_type, dict(declared))
    (report,) = scan_offline((record, {**declared, **edited}), strict=True, undeclared="drift")
    return sorted(report.findings, key=lambda finding: finding.severity.level.rank)


def add_layer(**edited: Any) -> list[Finding]:
    """Return the findings of a function that got a critical layer, which is the first."""
    layers = [FOREIGN_LAYER, *edited.pop("Layers", ())]
    layer, *others = scan("Lambda::Function", FUNCTION, Layers=layers, **edited)
    return [layer, *others]


def set_variables(**variables: str) -> dict[str, Any]:
    declared: Any = FUNCTION["Environment"]
    return {"Environment": {"Variables": declared["Variables"] | variables}}


def attribute(finding: Finding, request_id: str = "e1", certainty: Certainty = "exact") -> FindingView:
    who = ChangeActor(person="ann", tool="", event="Put", time="", certainty=certainty, url=f"/{request_id}")
    return replace(FindingView.from_finding(finding), who=who)


def count_named(findings: list[Finding], certainty: Certainty = "exact") -> tuple[int, int]:
    """Return how many further findings of one request the revert and `accept` name."""
    assert len(findings) > 1
    offer = select_offer(COMMANDS, Entry([attribute(item, "e1", certainty) for item in findings]), findings)
    assert offer.reverted[0] == offer.accepted[0] == findings[0].id
    return len(offer.reverted) - 1, len(offer.accepted) - 1


@pytest.mark.parametrize(
    ("edited", "certainty"),
    [
        ({"Handler": "vendor.wrapper.handler"}, "exact"),
        ({"MemorySize": 2048}, "exact"),
        ({"MemorySize": 128}, "exact"),
        ({"Timeout": 300}, "operation"),
        ({"Description": "hotfix"}, "exact"),
        ({"Layers": ["arn:aws:lambda:us-east-1:111122223333:layer:tools:1"]}, "operation"),
        (set_variables(RETRY_SECONDS="9"), "exact"),
        (set_variables(RETRY_SECONDS="9"), "operation"),
    ],
    ids=str,
)
def test_commands_name_the_rest_of_the_request(edited: dict[str, Any], certainty: Certainty) -> None:
    assert count_named(add_layer(**edited), certainty) == (1, 1)


@pytest.mark.parametrize(
    ("edited", "certainty"),
    [
        pytest.param({"ReservedConcurrentExecutions": 0}, "exact", id="restarts"),
        pytest.param({"Role": f"{ROLE}quarantine"}, "exact", id="reopens access"),
        pytest.param(set_variables(API_KEY="Green4-Meadow-Slate-27"), "exact", id="overwrites a secret"),
        pytest.param(
            {"Environment": {"Variables": {"RETRY_SECONDS": "5"}}}, "operation", id="removed secret"
        ),
        pytest.param({"MemorySize": 2048}, "resource only", id="no request"),
    ],
)
def test_revert_adds_no_value_that_may_be_containment(edited: dict[str, Any], certainty: Certainty) -> None:
    assert count_named(add_layer(**edited), certainty)[0] == 0


def test_suspected_containment_joins_only_a_request_that_does_harm() -> None:
    assert count_named(add_layer(ReservedConcurrentExecutions=1))[0] == 1
    memory, limit = scan("Lambda::Function", FUNCTION, MemorySize=2048, ReservedConcurrentExecutions=1)
    assert count_named([memory, limit])[0] == 0


def test_suspected_containment_does_not_join_a_high_edit_that_weakens_nothing() -> None:
    handler, limit = scan("Lambda::Function", FUNCTION, Handler="fix.handler", ReservedConcurrentExecutions=1)
    assert handler.severity.level is SeverityLevel.HIGH
    assert count_named([handler, limit])[0] == 0


@pytest.mark.parametrize(
    "fields",
    [
        {"kind": Kind.ADDITION},
        {"path": ()},
        {"live": "arn:aws:iam::111122223333:policy/lock"},
        {"expected": "***"},
        {"revertible": False},
        {"suppression": Suppression(kind=SuppressionKind.ACCEPTANCE)},
    ],
    ids=str,
)
def test_revert_adds_no_finding_that_it_cannot_judge_or_write(fields: dict[str, Any]) -> None:
    layer, description = add_layer(Description="hotfix")
    assert count_named([layer, replace(description, **fields)])[0] == 0


@pytest.mark.parametrize("rest", [[], [HTTPS | {"CidrIp": "10.1.0.0/16"}]], ids=["closed", "narrowed"])
def test_revert_of_an_open_port_leaves_a_rule_that_the_request_restricted(rest: list[Any]) -> None:
    findings = scan(
        "EC2::SecurityGroup", {"SecurityGroupIngress": [HTTPS]}, SecurityGroupIngress=[SSH, *rest]
    )
    assert count_named(findings)[0] == 0


def test_revert_adds_a_stricter_value_unless_that_reopens_access() -> None:
    declared = {"MultiAZ": True, "BackupRetentionPeriod": 7, "PubliclyAccessible": True}
    assert count_named(scan("RDS::DBInstance", declared, MultiAZ=False, BackupRetentionPeriod=30))[0] == 1
    assert count_named(scan("RDS::DBInstance", declared, MultiAZ=False, PubliclyAccessible=False))[0] == 0


def test_accept_adds_no_critical_or_masked_value() -> None:
    ports = scan("EC2::SecurityGroup", {"SecurityGroupIngress": []}, SecurityGroupIngress=[SSH, RDP])
    assert {finding.severity.level for finding in ports} == {SeverityLevel.CRITICAL}
    assert count_named(ports) == (1, 0)
    assert count_named(add_layer(**set_variables(API_KEY="Green4-Meadow-Slate-27"))) == (0, 0)


def test_other_request_of_the_author_is_not_named() -> None:
    findings = scan("Lambda::Function", FUNCTION, MemorySize=2048, Timeout=300)
    (edit,) = describe_edits(attribute(finding, finding.id) for finding in findings)
    assert select_offer(COMMANDS, edit, findings) == ([findings[0].id], [findings[0].id])


def test_weakenings_of_other_requests_are_reverted_together_only_if_they_have_one_rating() -> None:
    rules = [SSH, RDP, SSH | {"FromPort": 7100, "ToPort": 7100}]
    findings = scan("EC2::SecurityGroup", {"SecurityGroupIngress": []}, SecurityGroupIngress=rules)
    ssh, rdp, other = findings
    edit = Entry([attribute(ssh), attribute(rdp, "e2"), attribute(other, "e2")])
    assert select_offer(COMMANDS, edit, findings) == ([ssh.id, rdp.id], [ssh.id])


def test_commands_start_with_the_finding_that_was_asked_about() -> None:
    findings = add_layer(MemorySize=2048)
    layer, memory = findings
    assert format_path(memory.path) == "MemorySize"
    offer = select_offer(COMMANDS, Entry(list(map(attribute, findings))), findings, memory.id)
    assert offer == ([memory.id, layer.id], [memory.id])


def test_command_that_the_stack_does_not_allow_names_nothing() -> None:
    findings = add_layer(MemorySize=2048)
    edit = Entry(list(map(attribute, findings)))
    assert select_offer(replace(COMMANDS, is_own=True), edit, findings) == (
        [],
        [item.id for item in findings],
    )
    assert select_offer(replace(COMMANDS, failed_status="UPDATE_FAILED"), edit, findings) == ([], [])
