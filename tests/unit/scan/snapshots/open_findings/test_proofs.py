"""When the lack of a difference proves that a finding has ended."""

from dataclasses import replace
from typing import Any

import pytest

from driftwarden.core.code_check import CodeCheck
from driftwarden.core.evidence import Expectation, Observation
from driftwarden.core.findings import Kind
from driftwarden.core.formatting.paths import parse_path
from driftwarden.core.model import ABSENT, UNKNOWN
from driftwarden.findings.model.parts import Closure
from driftwarden.scan.snapshots.live import LiveLookups
from driftwarden.scan.snapshots.open_findings.live_values import LiveValue
from driftwarden.scan.snapshots.open_findings.proofs import UnreportedFinding, compare_without
from tests.support.scan.snapshots import (
    BUCKET,
    FUNCTION,
    QUEUE,
    ROLE,
    TIMEOUT,
    Scan,
    build_finding,
    make_record_with_unknowns,
)
from tests.support.scanners import make_record

BEFORE = Expectation(declared="1", snapshot="1", identity="1")
REDECLARED = {"declared": "2"}
NEW_SNAPSHOT = {"snapshot": "2"}


def is_explained(
    scan: Scan,
    changes: Any,
    path: str = TIMEOUT,
    value: Any = 60,
    before: Expectation = BEFORE,
    **fields: Any,
) -> bool:
    case = UnreportedFinding(
        finding=build_finding(path, type=scan.record.resource_type, **fields),
        live=LiveValue(parse_path(path), value, is_changed=True),
        before=before,
        now=replace(before, **changes),
        result=scan.result,
        scope=scan.scanner,
        lookups=LiveLookups(scan.scanner),
    )
    return case.is_explained()


@pytest.mark.parametrize(("declared", "expected"), [(60, True), (UNKNOWN, False), ("***", False)])
def test_only_a_known_declaration_explains_a_value(declared: Any, *, expected: bool) -> None:
    scan = Scan({TIMEOUT: declared}, {TIMEOUT: 60}).change_resource(gaps=())
    assert is_explained(scan, REDECLARED) is expected


def test_value_that_was_not_compared_is_not_explained() -> None:
    assert not is_explained(Scan({TIMEOUT: 60}, {TIMEOUT: 60}).deny(TIMEOUT), {})


@pytest.mark.parametrize(
    ("had_hash", "changes", "expected"),
    [
        (True, {}, True),
        (True, {"has_hash": False}, False),
        (False, {"has_hash": True}, False),
        (True, NEW_SNAPSHOT, False),
        (True, {"identity": "2"}, False),
    ],
)
def test_unknown_value_needs_the_same_hash(changes: Any, *, had_hash: bool, expected: bool) -> None:
    scan = Scan({TIMEOUT: UNKNOWN}, {TIMEOUT: 60})
    assert is_explained(scan, changes, before=replace(BEFORE, has_hash=had_hash)) is expected


@pytest.mark.parametrize(
    ("changes", "fields", "expected"),
    [
        ({}, {}, True),
        ({}, {"seen": Observation()}, True),
        ({}, {"seen": Observation(is_unproven=True)}, False),
        ({}, {"closure": Closure(remains_live=True)}, False),
        ({"identity": "2"}, {}, False),
        (REDECLARED, {}, False),
        (NEW_SNAPSHOT, {}, True),
        ({}, {"from_snapshot": True}, True),
        (NEW_SNAPSHOT, {"from_snapshot": True}, False),
        ({"deploy": "2"}, {"from_snapshot": True}, False),
        ({"captured": "2"}, {"from_snapshot": True}, False),
        ({"has_capture": True}, {"from_snapshot": True}, False),
    ],
)
def test_undeclared_value_needs_the_same_expectation(changes: Any, fields: Any, *, expected: bool) -> None:
    assert is_explained(Scan({}, {TIMEOUT: 60}), changes, **fields) is expected


def test_new_capture_of_cdkd_explains_nothing() -> None:
    scan = Scan(make_record(QUEUE, {}, {TIMEOUT: 60}), {TIMEOUT: 60})
    assert not is_explained(scan, {"captured": "2"})


@pytest.mark.parametrize(
    ("expected_hash", "changes", "expected"),
    [
        ("a", NEW_SNAPSHOT, True),
        ("b", {}, False),
        ("", {}, True),
        (None, {}, True),
        (None, NEW_SNAPSHOT, False),
    ],
)
def test_code_needs_the_templates_hash_or_the_same_snapshot(
    expected_hash: str | None, changes: Any, *, expected: bool
) -> None:
    scan = Scan(make_record(FUNCTION), {})
    if expected_hash is not None:
        scan.change(code_check=CodeCheck(declaration="", expected_hash=expected_hash))
    assert is_explained(scan, changes, "CodeSha256", "a") is expected


def test_hash_of_the_code_is_not_compared_with_a_setting() -> None:
    scan = Scan(make_record(FUNCTION, {"Timeout": 60}), {"Timeout": 60})
    scan.change(code_check=CodeCheck(declaration="", expected_hash="a"))
    assert is_explained(scan, {}, "Timeout")


@pytest.mark.parametrize(
    ("declared", "value", "changes", "from_snapshot", "expected"),
    [
        ({"a": 1}, {"a": 1}, NEW_SNAPSHOT, True, False),
        ({"a": 1}, {"a": 1}, {}, True, True),
        ({"a": 1}, {"a": 1}, {"identity": "2"}, False, True),
        ({"a": 1}, {"a": 1}, REDECLARED, True, True),
        ({"a": 1}, ABSENT, REDECLARED, False, False),
        (1, 1, NEW_SNAPSHOT, True, True),
    ],
)
def test_declaration_explains_only_what_it_covers(
    declared: Any, value: Any, changes: Any, *, from_snapshot: bool, expected: bool
) -> None:
    scan = Scan({"RedrivePolicy": declared}, {"RedrivePolicy": declared})
    assert is_explained(scan, changes, "RedrivePolicy", value, from_snapshot=from_snapshot) is expected


@pytest.mark.parametrize(
    ("path", "value", "from_snapshot", "expected"),
    [
        (TIMEOUT, 30, True, True),
        (TIMEOUT, 60, False, False),
        (TIMEOUT, ABSENT, False, True),
        ("Setting", False, False, True),
        ("Setting", {"Rules": []}, False, True),
        ("Setting", "on", False, False),
        ("Setting", ABSENT, True, True),
        ("Arn", "arn", True, True),
    ],
)
def test_removed_declaration_explains_a_default_or_a_setting_that_is_off(
    path: str, value: Any, *, from_snapshot: bool, expected: bool
) -> None:
    assert is_explained(Scan({}, {}), REDECLARED, path, value, from_snapshot=from_snapshot) is expected


@pytest.mark.parametrize(("path", "expected"), [("Setting", False), ("Tags.Team", True)])
def test_new_snapshot_explains_no_removal_of_an_undeclared_value_except_a_tag(
    path: str, *, expected: bool
) -> None:
    undeclared = replace(BEFORE, declared="")
    assert is_explained(Scan({}, {}), NEW_SNAPSHOT, path, ABSENT, undeclared, from_snapshot=True) is expected


def test_default_can_be_a_part_of_its_property() -> None:
    path = "PublicAccessBlockConfiguration.BlockPublicAcls"
    assert is_explained(Scan(make_record(BUCKET), {}), REDECLARED, path, value=True)


@pytest.mark.parametrize(
    ("observed", "changes", "expected"),
    [
        (None, {"identity": "2"}, True),
        ({"Rules": 1}, {"identity": "2"}, False),
        ({"Rules": 1}, REDECLARED, True),
    ],
)
def test_addition_has_an_owner_unless_it_matches_cdkds_capture(
    observed: Any, changes: Any, *, expected: bool
) -> None:
    scan = Scan(make_record(QUEUE, {}, observed), {"Rules": 1})
    assert is_explained(scan, changes, "Rules", 1, kind=Kind.ADDITION) is expected


class TestAttachments:
    ARN = "arn:aws:iam::111122223333:policy/extra"

    def scan_role(self, description: Any) -> Scan:
        properties = {"Roles": ["it"], "Description": description}
        policy = make_record_with_unknowns(
            "IAM::ManagedPolicy", properties, logical_id="Policy", physical_id=self.ARN
        )
        siblings = [
            policy,
            make_record_with_unknowns(QUEUE, {TIMEOUT: UNKNOWN}, logical_id="Queue", physical_id="queue"),
        ]
        return Scan(make_record(ROLE), {"ManagedPolicyArns": [self.ARN]}, siblings=siblings)

    @pytest.mark.parametrize(
        ("description", "attachments", "value", "expected"),
        [
            ("known", "2", ARN, True),
            (UNKNOWN, "2", ARN, False),
            (UNKNOWN, "", ARN, True),
            (UNKNOWN, "2", ABSENT, True),
        ],
    )
    def test_resource_with_an_unknown_value_explains_no_element(
        self, description: Any, attachments: str, value: Any, *, expected: bool
    ) -> None:
        scan = self.scan_role(description)
        assert is_explained(scan, {"attachments": attachments}, "ManagedPolicyArns", value) is expected

    @pytest.mark.parametrize(("description", "expected"), [("known", True), (UNKNOWN, False)])
    def test_only_an_unknown_attachment_needs_another_read(self, description: Any, *, expected: bool) -> None:
        scan = self.scan_role(description)
        scan.scanner = replace(scan.scanner, live={})
        assert is_explained(scan, {"attachments": "2"}, "ManagedPolicyArns", self.ARN) is expected

    @pytest.mark.parametrize("is_excluded", [True, False])
    def test_scan_without_an_attachment_reports_its_element(self, *, is_excluded: bool) -> None:
        scan = self.scan_role("known")
        result = compare_without(scan.scanner, LiveLookups(scan.scanner), scan.result, lambda _: is_excluded)
        assert bool(result.differences) is is_excluded
