"""Proposals and scans in a session that has no click context and no terminal."""

from dataclasses import dataclass
from typing import Any
from unittest.mock import Mock

import pytest
from botocore.exceptions import ClientError

from driftwarden.aws.clients import Clients
from driftwarden.cli.deployment_lookup import DeploymentLookup
from driftwarden.cli.lookup.response_session import CallerSession
from driftwarden.cli.options import DriftAction, ScannerDataOptions
from driftwarden.cli.output.recorded import RecordedOutput
from driftwarden.cli.session import build_session
from driftwarden.core.errors import DriftwardenError, StateConflict, UsageError
from driftwarden.core.finding_ids import compute_finding_id
from driftwarden.findings.storage import store
from driftwarden.responses import rescan
from driftwarden.responses import stored as findings
from driftwarden.responses.accept import propose_acceptance, propose_acceptance_withdrawal
from driftwarden.responses.ignore import RuleRequest, propose_rule_withdrawal, propose_rules
from driftwarden.responses.scan import scan_stack
from driftwarden.secrets.by_value.redact import Redactor
from tests.support.memory.acceptances import list_entries
from tests.support.memory.watched_stack import WatchedCloudFormationStack, WatchedStack

REASON = "set by the scheduler"
RULE = RuleRequest(reason=REASON)


@dataclass
class Shop:
    """A stack with a deployed scanner, and the ids of its two open findings."""

    stack: WatchedStack
    session: CallerSession
    out: RecordedOutput
    scanner: Mock
    queue: str
    tag: str


@pytest.fixture
def shop(monkeypatch: pytest.MonkeyPatch) -> Shop:
    stack = WatchedCloudFormationStack(monkeypatch)
    stack.live |= {"Queue": 90, "Cost": 1}
    stack.scan()

    def invoke(*_: Any) -> Any:
        stack.scan()
        return stack.response

    scanner = Mock(side_effect=invoke)
    monkeypatch.setattr(DeploymentLookup, "find", lambda *_: Mock(list_targets=lambda _: []))
    monkeypatch.setattr(rescan, "find_stack_scanner", lambda *_: None)
    monkeypatch.setattr(rescan, "invoke_scanner", scanner)
    monkeypatch.setattr("driftwarden.cli.lookup.scans.scan_stacks", None)
    options = ScannerDataOptions(
        control_bucket="control",
        reports_bucket="reports",
        deployment="Driftwarden",
        profile=None,
        role_arn=None,
        region=None,
        verbose=False,
        source=None,
        state_bucket=None,
        state_prefix="cdkd",
    )
    clients = Clients()
    redactor = Redactor()
    out = RecordedOutput(redactor)
    session = build_session(
        options,
        clients=clients,
        out=out,
        redactor=redactor,
        action=DriftAction.ACCEPT,
        deployment=DeploymentLookup("Driftwarden", [clients], out.print_note),
        scan_arguments=["--profile=prod"],
    )
    queue, tag = (compute_finding_id(stack.id, *stack.locate(name)) for name in ("Queue", "Cost"))
    return Shop(stack, CallerSession(session), out, scanner, queue, tag)


def test_acceptance_stores_the_previewed_value_and_a_later_one_stays_open(shop: Shop) -> None:
    proposal = propose_acceptance(shop.session, [shop.queue, shop.tag], reason=REASON)
    assert (len(proposal.entries), list_entries(shop.stack)) == (2, [])
    shop.stack.live["Queue"] = 120
    shop.stack.scan()
    result = proposal.apply()
    assert 90 in [entry["value"] for entry in list_entries(shop.stack)]
    assert ([item.id for item in result.still_open], result.is_rescanned) == ([shop.queue], True)


def test_skipped_rescan_is_not_reported_as_a_rescan(shop: Shop) -> None:
    shop.scanner.side_effect = [{"skipped": "a deploy is running"}]
    assert not propose_acceptance(shop.session, [shop.queue], reason=REASON).apply().is_rescanned
    assert "a deploy is running" in shop.out.warnings[0]


def test_accepted_finding_is_refused_with_the_options_of_the_session(shop: Shop) -> None:
    propose_acceptance(shop.session, [shop.queue], reason=REASON).apply()
    with pytest.raises(UsageError, match="--withdraw --profile=prod"):
        propose_acceptance(shop.session, [shop.queue], reason=REASON)


def test_acceptance_that_was_replaced_after_the_preview_is_not_withdrawn(shop: Shop) -> None:
    ids = [shop.tag, shop.queue]
    propose_acceptance(shop.session, ids, reason=REASON).apply()
    withdrawal = propose_acceptance_withdrawal(shop.session, ids)
    propose_acceptance_withdrawal(shop.session, [shop.queue]).apply()
    propose_acceptance(shop.session, [shop.queue], reason="needed for the import").apply()
    with pytest.raises(StateConflict, match="has changed since it was shown"):
        withdrawal.apply()
    assert len(list_entries(shop.stack)) == 2
    result = propose_acceptance_withdrawal(shop.session, ids).apply()
    assert ([item.id for item in result.still_open], list_entries(shop.stack)) == (ids, [])


def test_rule_is_previewed_stored_once_and_withdrawn(shop: Shop) -> None:
    proposal = propose_rules(shop.session, [shop.queue], RULE)
    assert ("+[[ignore]]" in proposal.rule_diff, {line[0] for line in proposal.rule_diff}) == (True, {"+"})
    ((stack, entry),) = proposal.entries
    assert (stack, entry.findings[0].id) == (shop.stack.id, shop.queue)
    result = proposal.apply()
    assert (result.still_open, result.is_rescanned) == ([], True)
    assert not propose_rules(shop.session, [shop.queue], RULE).question

    shop.session.redactor.add(REASON)
    withdrawal = propose_rule_withdrawal(shop.session, [shop.queue])
    assert "-reason = '***'" in withdrawal.rule_diff
    assert [item.id for item in withdrawal.apply().still_open] == [shop.queue]


def test_rule_file_that_changed_after_the_preview_is_not_overwritten(shop: Shop) -> None:
    proposal = propose_rules(shop.session, [shop.queue], RULE)
    propose_rules(shop.session, [shop.tag], RULE).apply()
    with pytest.raises(StateConflict, match="Nothing was stored"):
        proposal.apply()


def test_proposal_warns_of_a_role_that_did_not_set_the_value(shop: Shop) -> None:
    (warning,) = propose_rules(shop.session, [shop.queue], RuleRequest(reason="", by="Scheduler")).warnings
    assert "will not suppress the finding's current" in warning


@pytest.mark.parametrize(
    ("reason", "expires", "message"),
    [
        (" ", "", "^[^-]*Say why[^-]*$"),
        (REASON, "soon", "expiry: use a date"),
        (REASON, "2001-01-31", "the past"),
    ],
)
def test_invalid_reason_or_expiry_is_refused(reason: str, expires: str, message: str) -> None:
    session = Mock(ignore_file=None)
    with pytest.raises(UsageError, match=message):
        propose_acceptance(session, [], reason=reason, expires=expires)
    with pytest.raises(UsageError, match=message):
        propose_rules(session, [], RuleRequest(reason=reason, expires=expires))


def test_ids_of_one_stack_load_its_history_once(shop: Shop, monkeypatch: pytest.MonkeyPatch) -> None:
    load = Mock(wraps=store.locate_history)
    monkeypatch.setattr(store, "locate_history", load)
    targets = shop.session.create_selector().locate([shop.queue, shop.tag])
    assert ([target.stored.id for target in targets], load.call_count) == ([shop.queue, shop.tag], 1)


def test_stored_findings_include_ended_ones_and_omit_unknown_ids(shop: Shop) -> None:
    shop.stack.live["Queue"] = shop.stack.template["Queue"]
    shop.stack.scan()
    bucket = shop.session.open_reports()
    stored = findings.load_stored_stack(shop.out, bucket, shop.stack.id)
    found = findings.select_findings(bucket, stored, [shop.queue, "x", shop.tag]).values()
    assert [item.id for item in found] == [shop.queue, shop.tag]


def test_scan_says_why_it_was_skipped_or_failed(shop: Shop) -> None:
    shop.session.redactor.add("Vb27kQe90sLm4431")
    shop.scanner.side_effect = [
        {},
        {"skipped": "busy"},
        DriftwardenError("The scan failed: Vb27kQe90sLm4431"),
    ]
    results = [scan_stack(shop.session, shop.stack.id) for _ in range(3)]
    assert results == ["", "Skipped: busy.", "The scan failed: ***"]


@pytest.mark.parametrize("code", ["AccessDeniedException", "ExpiredTokenException"])
def test_scan_raises_if_aws_refuses_the_caller(shop: Shop, code: str) -> None:
    error = DriftwardenError("Could not run the scan.")
    error.__cause__ = ClientError({"Error": {"Code": code}}, "Invoke")
    shop.scanner.side_effect = error
    with pytest.raises(DriftwardenError) as raised:
        scan_stack(shop.session, shop.stack.id)
    assert raised.value is error
