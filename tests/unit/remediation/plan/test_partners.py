"""Which findings join a request, and what its plan says of the others."""

from dataclasses import replace
from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.core.errors import PublishError
from driftwarden.core.findings import Finding, Suppression, SuppressionKind
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.selector import ResourceSelector
from driftwarden.findings.model.author import Author, AuthorState, Writer
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.model.value_hashes import identify_value
from driftwarden.gate.plan_limits import limit_plan
from driftwarden.gate.scope import build_scope, limit_scan
from driftwarden.remediation.model.plan import PlanContent, PlanScope
from driftwarden.remediation.plan.coverage import (
    add_put_back_warnings,
    add_scope_warnings,
    add_unplanned_findings,
)
from driftwarden.remediation.plan.partners import (
    CompletedRequest,
    PartnerExclusion,
    complete_request,
    guard_separate_put_backs,
)
from driftwarden.remediation.plan.planner import plan_stack
from driftwarden.scan.resource.result import EvaluatedDifference
from driftwarden.scan.stack import StackScanDetails
from tests.support.notifications.builders import EARLIER, NOW, make_finding, make_history
from tests.support.reverts.offline import plan_findings, scan
from tests.support.scanners import make_record
from tests.support.tables import table

PORT = {"IpProtocol": "tcp", "FromPort": 5432, "ToPort": 5432}
OWN, EVERYONE = "10.0.0.0/16", "0.0.0.0/0"
POLICY = "arn:aws:iam::aws:policy/"
OTHER_PRINCIPAL, FOUND_APART = PartnerExclusion.OTHER_PRINCIPAL, PartnerExclusion.FOUND_APART
WRAPPER = "AWS_LAMBDA_EXEC_WRAPPER"
LAYER = "arn:aws:lambda:us-east-1:123456789012:layer:tracing:1"


def scan_edit(kind: str, declared: dict[str, Any], live: dict[str, Any]) -> StackScanDetails:
    return scan(make_record(kind, declared, declared), live)


def scan_widened_rule() -> StackScanDetails:
    declared, live = ({"SecurityGroupIngress": [PORT | {"CidrIp": source}]} for source in (OWN, EVERYONE))
    return scan_edit("EC2::SecurityGroup", declared, live)


def find(details: StackScanDetails, text: str) -> Finding:
    (finding,) = (item for item in details.report.findings if text in format_path(item.path))
    return finding


def track(details: StackScanDetails, text: str, **fields: Any) -> TrackedFinding:
    """Return a finding as the history has it after a scan that was not the first."""
    finding = find(details, text)
    defaults: dict[str, Any] = {"live_hash": identify_value(finding), "edited_after": EARLIER}
    return make_finding(masked_id=finding.id, **defaults | fields)


def complete(details: StackScanDetails, text: str, load_history: Any = make_history) -> CompletedRequest:
    return complete_request([find(details, text)], details, plan_stack, load_history)


def list_exclusions(request: CompletedRequest) -> list[str]:
    return [partner.reason if partner.exclusion else "" for partner in request.partners]


def list_warnings(details: StackScanDetails, text: str, load_history: Any = make_history) -> list[str]:
    request = complete(details, text, load_history)
    scope = build_scope(request)
    plan = add_scope_warnings(limit_plan(plan_stack(limit_scan(details, scope)), scope), request, details)
    return [warning.text for warning in plan.scope_warnings]


def make_author(
    *keys: str, has_gaps: bool = False, is_earlier: bool = False, certainty: Any = "exact"
) -> Author:
    # A caller chooses its session name, so all have the same one.
    writers = tuple(Writer(key=key, person="ann", is_earlier=is_earlier, certainty=certainty) for key in keys)
    return Author(state=AuthorState.UNCONFIRMED, identities=writers, has_gaps=has_gaps)


@pytest.mark.parametrize(
    ("opened_by", "closed_by", "is_closed_first", "exclusion"),
    [
        (make_author("eve"), make_author("eve"), True, ""),
        (make_author("eve"), make_author("ann"), False, OTHER_PRINCIPAL),
        (make_author("eve", "ann"), make_author("eve", "ann"), False, OTHER_PRINCIPAL),
        (make_author("eve", is_earlier=True), make_author("ann"), False, OTHER_PRINCIPAL),
        (make_author("eve", is_earlier=True), make_author("eve"), True, FOUND_APART),
        (make_author("eve"), make_author("eve", has_gaps=True), True, FOUND_APART),
        (make_author("eve"), make_author("eve", certainty="resource only"), True, FOUND_APART),
        (make_author(), make_author("ann"), True, FOUND_APART),
        (make_author("eve"), None, True, FOUND_APART),
        (None, None, False, ""),
    ],
)
def test_history_separates_two_edits(
    opened_by: Author | None, closed_by: Author | None, is_closed_first: bool, exclusion: str
) -> None:
    details = scan_widened_rule()
    closed_at = EARLIER if is_closed_first else NOW
    history = make_history(
        track(details, EVERYONE, author=opened_by, first_seen=NOW),
        track(details, OWN, author=closed_by, first_seen=closed_at),
    )
    assert list_exclusions(complete(details, EVERYONE, lambda: history)) == [exclusion]


def test_partner_is_older_than_a_finding_that_no_scanner_has_seen() -> None:
    details = scan_widened_rule()
    history = make_history(track(details, OWN))
    assert list_exclusions(complete(details, EVERYONE, lambda: history)) == [FOUND_APART]


def test_parts_of_a_definition_are_reverted_together() -> None:
    work = {"Type": "Pass", "End": True}
    declared = {"StartAt": "Work", "States": {"Work": work}}
    live = {"StartAt": "Work", "States": {"Work": {"Type": "Pass", "Next": "Copy"}, "Copy": work}}
    details = scan_edit("StepFunctions::StateMachine", {"Definition": declared}, {"Definition": live})
    added = {format_path(finding.path) for finding in complete(details, "States.Copy").added}
    assert added == {"Definition.States.Work.End", "Definition.States.Work.Next"}


EVE = make_author("eve")


@table(
    "opened, closed, exclusion",
    {
        "closed after the last scan": ({}, None, FOUND_APART),
        "closed by a later scan": ({}, {"first_seen": NOW, "since": NOW}, FOUND_APART),
        "continues an older edit": ({"first_seen": NOW, "since": NOW}, {"since": NOW}, FOUND_APART),
        "partner changed after the last scan": (
            {"author": EVE},
            {"author": EVE, "live_hash": "0"},
            FOUND_APART,
        ),
        "request changed after the last scan": (
            {"author": EVE, "live_hash": "0"},
            {"author": EVE},
            FOUND_APART,
        ),
        "first scan": ({"is_initial": True}, {"is_initial": True}, PartnerExclusion.FIRST_SCAN),
        "first scan was partial": (
            {"edited_after": None},
            {"edited_after": None},
            PartnerExclusion.FIRST_SCAN,
        ),
        "first scan with one author": (
            {"is_initial": True, "author": EVE},
            {"is_initial": True, "author": EVE},
            "",
        ),
    },
)
def test_partner_needs_evidence(
    opened: dict[str, Any], closed: dict[str, Any] | None, exclusion: str
) -> None:
    details = scan_widened_rule()
    tracked = [track(details, EVERYONE, **opened)]
    if closed is not None:
        tracked.append(track(details, OWN, **closed))
    history = make_history(*tracked)
    assert list_exclusions(complete(details, EVERYONE, lambda: history)) == [exclusion]

    plan = limit_plan(guard_separate_put_backs(plan_stack(details), details, lambda: history), PlanScope())
    assert any(OWN in item.path for _, item in plan.list_items()) == (not exclusion)
    assert not exclusion or any(exclusion in entry.reason for entry in plan.refused)


def test_value_whose_acceptance_has_just_ended_is_not_new() -> None:
    details = scan_widened_rule()
    history = make_history().model_copy(update={"suppressed": [track(details, OWN)]})
    assert list_exclusions(complete(details, EVERYONE, lambda: history)) == [FOUND_APART]


def test_put_back_that_is_selected_by_its_path_only_gets_a_warning() -> None:
    details = scan_widened_rule()
    only = ResourceSelector().with_findings(details.report.findings)
    details = replace(details, settings=replace(details.settings, only=only))
    plan = guard_separate_put_backs(plan_stack(details), details, Mock(side_effect=PublishError("down")))
    (warning,) = add_put_back_warnings(plan, details).scope_warnings
    assert warning.text.endswith(
        f"{find(details, OWN).id}). Before you approve, check that nobody removed it to contain an incident"
    )


def test_requested_put_back_that_a_wider_rule_covers_gets_a_warning() -> None:
    assert any(
        text.startswith("this revert restores the removed value")
        for text in list_warnings(scan_widened_rule(), OWN)
    )


def test_denial_is_put_back_without_evidence() -> None:
    deny = {"Statement": [{"Effect": "Deny", "Action": "s3:*", "Resource": "*"}]}
    declared, live = ({"Policies": [{"PolicyName": name, "PolicyDocument": deny}]} for name in ("old", "new"))
    details = scan_edit("IAM::Role", declared, live)
    plan = plan_stack(details)
    assert any(plan.put_backs.values())
    assert guard_separate_put_backs(plan, details, Mock(side_effect=PublishError("down"))) == plan


def test_nothing_joins_if_the_history_cannot_be_read() -> None:
    assert complete(scan_widened_rule(), EVERYONE, Mock(side_effect=PublishError("down"))).added == []


def test_nothing_joins_if_the_acceptances_are_unknown() -> None:
    details = scan_edit(
        "CloudWatch::Alarm", {"MetricName": "a", "Namespace": "a"}, {"MetricName": "b", "Namespace": "b"}
    )
    assert complete(details, "MetricName").added
    scanner = replace(details.scanner, state=replace(details.state, acceptances_error="denied"))
    assert complete(replace(details, scanner=scanner), "MetricName").added == []


@pytest.mark.parametrize(
    ("kind", "reason"),
    [
        (SuppressionKind.ACCEPTANCE, "that drift was accepted"),
        (SuppressionKind.RULE, "an ignore rule suppresses that drift"),
    ],
)
def test_suppressed_partner_stays_with_a_warning(kind: SuppressionKind, reason: str) -> None:
    details = scan_widened_rule()
    closed = replace(find(details, OWN), suppression=Suppression(kind=kind))
    details = replace(details, report=replace(details.report, findings=(find(details, EVERYONE), closed)))
    (warning,) = list_warnings(details, EVERYONE)
    assert f"{closed.id}). That earlier value is not restored, because {reason}." in warning


def test_safeguard_is_judged_before_the_partner_is_selected() -> None:
    details = scan_widened_rule()
    (result,) = details.results
    guarded = tuple(
        EvaluatedDifference(replace(item, trusted_roles=("Release",)), f) for item, f in result.pairs
    )
    (exclusion,) = list_exclusions(
        complete(replace(details, results=(replace(result, pairs=guarded),)), EVERYONE)
    )
    assert "an ignore rule allows an automated role to change this property" in exclusion


@pytest.mark.parametrize("refused", [OWN, EVERYONE])
def test_nothing_joins_unless_both_halves_can_be_written(refused: str) -> None:
    def plan_one_half(limited: StackScanDetails) -> PlanContent:
        plan = plan_stack(limited)
        (step,) = plan.resources
        changes = tuple(item for item in step.changes if refused not in item.path)
        return plan.model_copy(update={"resources": (step.model_copy(update={"changes": changes}),)})

    details = scan_widened_rule()
    assert complete_request([find(details, EVERYONE)], details, plan_one_half, make_history).added == []


def test_detached_managed_policy_never_joins() -> None:
    declared, live = (
        {"ManagedPolicyArns": [POLICY + name]} for name in ("ReadOnlyAccess", "AdministratorAccess")
    )
    (warning,) = list_warnings(scan_edit("IAM::Role", declared, live), "Administrator")
    assert "left with no ManagedPolicyArns and no Policies" in warning
    assert "a managed policy is attached again only if its own finding is requested" in warning


@pytest.mark.parametrize(("requested", "added"), [("Layers", WRAPPER), (WRAPPER, "Layers")])
def test_layer_and_wrapper_go_together_and_other_settings_stay(requested: str, added: str) -> None:
    declared = {"Timeout": 3, "Layers": [], "Environment": {"Variables": {"TABLE": "a"}}}
    live = {"Timeout": 9, "Layers": [LAYER], "Environment": {"Variables": {"TABLE": "b", WRAPPER: "/opt/x"}}}
    details = scan_edit("Lambda::Function", declared, live)
    assert complete(details, requested).added == [find(details, added)]
    _joined, others = list_warnings(details, requested)
    assert others.startswith("other drift stays")
    assert all(name in others for name in ("Timeout", "TABLE"))


def test_replaced_value_with_an_unknown_effect_does_not_join() -> None:
    declared, live = ({"Environment": {"Variables": {name: "orders"}}} for name in ("OLD", "NEW"))
    (exclusion,) = list_exclusions(complete(scan_edit("Lambda::Function", declared, live), "NEW"))
    assert "may be deliberate" in exclusion


def test_queue_that_loses_its_key_is_encrypted_again() -> None:
    live = {"KmsMasterKeyId": "alias/aws/sqs", "SqsManagedSseEnabled": False}
    details = scan_edit("SQS::Queue", {"KmsMasterKeyId": "", "SqsManagedSseEnabled": True}, live)
    assert complete(details, "KmsMasterKeyId").added == [find(details, "SqsManagedSseEnabled")]


def test_coupled_value_that_stopped_something_does_not_join() -> None:
    declared, live = ({"MinSize": size, "MaxSize": "4", "DesiredCapacity": size} for size in ("2", "0"))
    assert complete(scan_edit("AutoScaling::AutoScalingGroup", declared, live), "MinSize").added == []


def test_put_back_asks_for_a_check_for_containment() -> None:
    (warning,) = list_warnings(scan_widened_rule(), EVERYONE)
    assert warning.endswith("Before you approve, check that nobody removed it to contain an incident")


def test_partner_is_older_than_a_value_that_changed_again() -> None:
    details = scan_widened_rule()
    history = make_history(
        track(details, EVERYONE, first_seen=EARLIER, since=NOW),
        track(details, OWN, first_seen=EARLIER, since=EARLIER),
    )
    assert list_exclusions(complete(details, EVERYONE, lambda: history)) == [FOUND_APART]


@pytest.mark.parametrize(
    ("kind", "requested", "added"),
    [
        ("Lambda::Function", "Runtime", "Handler"),
        ("Scheduler::Schedule", "ScheduleExpressionTimezone", "ScheduleExpression"),
    ],
)
def test_value_is_reverted_with_the_one_that_it_interprets(kind: str, requested: str, added: str) -> None:
    details = scan_edit(kind, {requested: "a", added: "a"}, {requested: "b", added: "b"})
    assert [partner.finding.path for partner in complete(details, requested).partners] == [(added,)]


def scan_route(**live: Any) -> StackScanDetails:
    declared = {"AuthorizationType": "JWT", "AuthorizerId": "a1", "AuthorizationScopes": ["read"]}
    return scan_edit("ApiGatewayV2::Route", {"ApiId": "api", **declared}, {"ApiId": "api", **live})


def test_values_that_one_switch_took_away_come_back_together() -> None:
    added = complete(scan_route(AuthorizationType="NONE"), "Scopes").added
    assert {finding.path for finding in added} == {("AuthorizationType",), ("AuthorizerId",)}


def test_values_under_an_unchanged_switch_are_separate_edits() -> None:
    assert not complete(scan_route(AuthorizationType="JWT", AuthorizerId="b2"), "Scopes").partners


def test_plan_for_a_stack_warns_of_a_coupled_value_that_it_leaves_out() -> None:
    details = scan_route(AuthorizationType="NONE")
    (warning,) = add_unplanned_findings(limit_plan(plan_stack(details), PlanScope()), details).scope_warnings
    assert (
        f"{find(details, 'Scopes').id}). That live value stays, because this plan leaves that drift out"
        in warning.text
    )


def test_excluded_partner_that_must_change_is_not_said_to_stay() -> None:
    declared, live = ({"EvaluationPeriods": count, "DatapointsToAlarm": count} for count in (2, 5))
    details = scan_edit("CloudWatch::Alarm", declared, live)
    history = make_history(track(details, "Datapoints"))
    (warning,) = list_warnings(details, "EvaluationPeriods", lambda: history)
    assert warning.startswith("this revert also has to change DatapointsToAlarm")
    assert f"), although {FOUND_APART}." in warning


def test_overwritten_value_that_is_no_partner_is_not_said_to_stay() -> None:
    declared = {"EvaluationPeriods": 2, "DatapointsToAlarm": 1}
    details = scan_edit("CloudWatch::Alarm", declared, dict.fromkeys(declared, 5))
    request = CompletedRequest([find(details, "EvaluationPeriods")])
    plan = plan_stack(limit_scan(details, build_scope(request)))
    (warning,) = add_scope_warnings(plan, request, details).scope_warnings
    assert warning.text.startswith("this revert also has to change Datapoints")
    assert "), but not to its expected value." in warning.text


def test_dependent_value_is_not_listed_as_left_alone() -> None:
    record = make_record("Lambda::Function", {"LoggingConfig": {"LogFormat": "Text"}}, None)
    live = {"LoggingConfig": {"LogFormat": "JSON", "SystemLogLevel": "WARN", "LogGroup": "other"}}
    (step,) = plan_findings(scan(record, live)).resources
    assert step.left_alone == ("LoggingConfig.LogGroup",)
