"""Which findings of earlier scans end, stay open, or continue under another path or logical id."""

from dataclasses import replace
from typing import Any

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.evidence import Evidence, Expectation, Observation
from driftwarden.core.findings import DriftPolicy, Gap, Kind
from driftwarden.core.formatting.paths import parse_path
from driftwarden.core.model import ABSENT, UNKNOWN, ForeignResource, OtherStacks
from driftwarden.core.severity import SeverityLevel
from driftwarden.core.stacks import SourceKind, StackRef, StateOrigin
from driftwarden.findings.model.finding import FindingState, ProvedClosure, TrackedFinding
from driftwarden.findings.model.parts import Closure
from driftwarden.scan.snapshots.live import LiveLookups
from driftwarden.scan.snapshots.open_findings.checker import OpenFindingChecker, ResourceLocator
from driftwarden.scan.snapshots.open_findings.expectations import ExpectationBuilder, hash_redacted
from driftwarden.scan.snapshots.open_findings.live_values import hash_live_value
from driftwarden.scan.snapshots.values.deploy_snapshots import identify_resource
from driftwarden.secrets.output.declaration_hashes import hash_value
from tests.support.scan.snapshots import (
    BY_OTHER_STACK,
    BY_RULE,
    HASHER,
    NO_KEY,
    QUEUE,
    REFERENCE,
    ROLE,
    TIMEOUT,
    Scan,
    build_finding,
    make_record_with_unknowns,
)
from tests.support.scanners import make_record

UNDONE = ProvedClosure(FindingState.RESOLVED, "the edit was undone")
EARLIER_DEPLOY = Expectation(revision="0")
TAG = {"Key": "a", "Value": "1"}


def create_checker(scan: Scan, *findings: TrackedFinding, snapshot_id: Any = "1") -> OpenFindingChecker:
    return OpenFindingChecker(scan.scanner, LiveLookups(scan.scanner), findings, scan.hasher, snapshot_id)


def decide(scan: Scan, finding: TrackedFinding, snapshot_id: Any = "1") -> tuple[Any, list[Difference]]:
    """Return the end of a finding, and the differences that keep it open."""
    checker = create_checker(scan, finding, snapshot_id=snapshot_id)
    differences = checker.check(scan.result).result.differences
    return checker.ends.get(finding.key), [item for item in differences if item.is_unverified]


def find_evidence(scan: Scan, *findings: TrackedFinding) -> Evidence:
    evidence = create_checker(scan, *findings).check(scan.result).result.differences[0].evidence
    assert evidence
    return evidence


def hide_timeout(live: Any, **options: Any) -> Scan:
    return Scan({TIMEOUT: UNKNOWN}, {} if live is ABSENT else {TIMEOUT: live}, **options)


class TestDecisions:
    def test_reported_finding_stays_as_it_is(self) -> None:
        assert decide(Scan({TIMEOUT: 30}, {TIMEOUT: 60}), build_finding()) == (None, [])

    def test_finding_ends_with_its_resource(self) -> None:
        assert decide(Scan({}, None), build_finding())[0].note == "the resource was deleted"

    def test_deletion_ends_when_the_resource_is_read(self) -> None:
        assert decide(Scan({}, {}), build_finding(""))[0] == ProvedClosure(FindingState.RESOLVED)

    def test_known_value_ends_the_finding(self) -> None:
        assert decide(Scan({TIMEOUT: 30}, {TIMEOUT: 30}), build_finding()) == (
            ProvedClosure(FindingState.RESOLVED),
            [],
        )

    def test_other_stacks_declaration_ends_the_finding(self) -> None:
        scan = hide_timeout(60).report(Difference(path=(TIMEOUT,), live=60, suppression=BY_OTHER_STACK))
        assert decide(scan, build_finding())[0].state is FindingState.DECLARED

    def test_step_of_a_deploy_needs_no_proof(self) -> None:
        assert decide(hide_timeout(60), build_finding(seen=Observation(is_provisional=True)))[0]

    @pytest.mark.parametrize(
        ("live", "before", "end"),
        [
            (60, EARLIER_DEPLOY, None),
            (90, None, None),
            (90, EARLIER_DEPLOY, ProvedClosure(FindingState.OVERWRITTEN)),
            (30, None, UNDONE),
            (ABSENT, None, UNDONE),
        ],
    )
    def test_unknown_value_ends_only_by_an_undo_or_a_deploy(self, live: Any, before: Any, end: Any) -> None:
        found, retained = decide(
            hide_timeout(live), build_finding(before=before, seen=Observation(expected=30))
        )
        assert (found, len(retained)) == (end, int(end is None))

    @pytest.mark.parametrize(("expected", "ends"), [("private", False), ("public", True)])
    def test_deploy_explains_a_critical_value_only_if_it_was_expected(
        self, expected: str, *, ends: bool
    ) -> None:
        kind = "AWS::Lightsail::Bucket"
        record = make_record_with_unknowns(kind, {"AccessRules": {"GetObject": UNKNOWN}})
        scan = Scan(record, {"AccessRules": {"GetObject": "public"}})
        seen = Observation(expected=expected)
        end, retained = decide(
            scan, build_finding("AccessRules.GetObject", type=kind, before=EARLIER_DEPLOY, seen=seen)
        )
        assert bool(end) is ends
        assert all(item.severity and item.severity.level is SeverityLevel.CRITICAL for item in retained)

    @pytest.mark.parametrize(
        ("seen", "level"),
        [(None, SeverityLevel.MEDIUM), (Observation(built_in_level=SeverityLevel.HIGH), SeverityLevel.HIGH)],
    )
    def test_unchanged_value_keeps_its_built_in_severity(self, seen: Any, level: SeverityLevel) -> None:
        (retained,) = decide(hide_timeout(60), build_finding(seen=seen))[1]
        assert retained.severity
        assert retained.severity.level is level

    def test_scan_that_is_not_strict_adds_no_difference(self) -> None:
        scan = hide_timeout(60, policy=DriftPolicy(strict=False, undeclared="drift"))
        assert decide(scan, build_finding()) == (None, [])

    @pytest.mark.parametrize(
        ("live", "gap", "is_retained"),
        [
            (UNKNOWN, Gap(path=(TIMEOUT,), fixable=True), False),
            (UNKNOWN, Gap(path=(TIMEOUT,)), True),
            (UNKNOWN, Gap(path=("Tags",), fixable=True), True),
            (60, Gap(path=(TIMEOUT,), fixable=True), True),
        ],
    )
    def test_failed_read_decides_nothing(self, live: Any, gap: Gap, *, is_retained: bool) -> None:
        end, retained = decide(hide_timeout(live).change_resource(gaps=(gap,)), build_finding())
        assert (end, bool(retained)) == (None, is_retained)

    @pytest.mark.parametrize(
        ("live", "from_snapshot", "snapshot_id", "ends"),
        [(30, True, None, False), (30, True, "1", True), (30, False, None, True), (60, True, None, True)],
    )
    def test_unreadable_snapshot_cannot_judge_a_new_value(
        self, live: int, snapshot_id: Any, *, from_snapshot: bool, ends: bool
    ) -> None:
        scan = Scan({TIMEOUT: live}, {TIMEOUT: live})
        assert bool(decide(scan, build_finding(from_snapshot=from_snapshot), snapshot_id)[0]) is ends

    @pytest.mark.parametrize(
        ("reported", "tags", "was", "end"),
        [
            (("Tags",), [], TAG, UNDONE),
            (("Tags", "a"), [], TAG, None),
            (("Tags",), [], ABSENT, None),
            (("Tags",), [TAG | {"Value": "2"}], TAG, None),
        ],
    )
    def test_removed_element_ends_although_its_list_differs(
        self, reported: Any, tags: Any, was: Any, end: Any
    ) -> None:
        scan = Scan({}, {"Tags": tags}).report(Difference(path=reported))
        assert decide(scan, build_finding("Tags.a", was))[0] == end

    @pytest.mark.parametrize(
        ("has_attachment", "live", "was", "ends"),
        [
            (True, [], "extra", False),
            (False, [], "extra", True),
            (True, [], ABSENT, True),
            (True, ["extra"], "x", True),
        ],
    )
    def test_missing_element_is_read_again_without_the_attachments(
        self, live: Any, was: Any, *, has_attachment: bool, ends: bool
    ) -> None:
        policy = make_record(
            "IAM::ManagedPolicy", {"Roles": ["it"]}, logical_id="Policy", physical_id="policy"
        )
        scan = Scan(
            make_record(ROLE), {"ManagedPolicyArns": live}, siblings=[policy] * has_attachment
        ).report()
        scan.scanner = replace(scan.scanner, live={})  # The second read fails.
        assert bool(decide(scan, build_finding("ManagedPolicyArns.extra", was, type=ROLE))[0]) is ends

    def test_masked_path_ends_when_its_entry_is_reported_under_another(self) -> None:
        scan = Scan({"Map": UNKNOWN}, {"Map": {"b": 1}}).report(Difference(path=("Map", "b"), live=1))
        seen = Observation(hash=hash_live_value(HASHER, scan.record, ("Map", "b"), 1))
        assert "another finding id" in decide(scan, build_finding("Map.***", 1, seen=seen))[0].note

    def test_finding_of_a_policys_copy_ends_with_its_target(self) -> None:
        scan = Scan(make_record("IAM::Policy", {"Roles": ["a"]}), {"Roles": ["a"]})
        scan.change(copies={"role/a": scan.result})
        finding = build_finding('PolicyDocument."@role/b"', type="AWS::IAM::Policy")
        assert decide(scan, finding)[0].state is FindingState.RESOLVED


class TestOpenPaths:
    @pytest.mark.parametrize(
        ("fields", "is_listed"),
        [
            ({"seen": Observation(parts=())}, True),
            ({}, False),
            ({"seen": Observation()}, False),
            ({"seen": Observation(parts=(), is_provisional=True)}, False),
            ({"seen": Observation(parts=()), "closure": Closure(remains_live=True)}, False),
        ],
    )
    def test_only_a_confirmed_finding_with_hashes_is_open(self, fields: Any, *, is_listed: bool) -> None:
        assert bool(create_checker(Scan({}, {}), build_finding(**fields)).list_open("It")) is is_listed

    @pytest.mark.parametrize(
        ("fields", "is_listed"),
        [
            ({}, True),
            ({"path": ""}, False),
            ({"path": "Rules.a", "live": ABSENT, "kind": Kind.ADDITION}, False),
            ({"seen": Observation(is_provisional=True)}, False),
            ({"live": 90, "seen": Observation(expected=60)}, False),
        ],
    )
    def test_value_stays_open_without_a_comparison(self, fields: Any, *, is_listed: bool) -> None:
        scan = hide_timeout(60)
        assert (
            bool(create_checker(scan, build_finding(**fields)).list_still_open_paths(scan.result))
            is is_listed
        )


class TestRetainedDifferences:
    def retain(self, scan: Scan, *arguments: Any, **fields: Any) -> tuple[Difference, Observation]:
        (item,) = decide(scan, build_finding(*arguments, **fields))[1]
        assert item.evidence
        return item, item.evidence.observation

    def test_it_shows_the_earlier_expected_value(self) -> None:
        item, seen = self.retain(hide_timeout(60), kind=Kind.TEMPLATE_MISMATCH, seen=Observation(expected=30))
        assert (item.expected, item.live, item.kind) == (30, 60, Kind.MODIFIED)
        assert seen.hash

    def test_it_keeps_its_hash_without_the_key(self) -> None:
        item, seen = self.retain(hide_timeout(60, hasher=NO_KEY), seen=Observation(hash="k:1"))
        assert (item.expected, seen.hash) == (ABSENT, "k:1")

    def test_removal_has_a_masked_expected_value(self) -> None:
        assert self.retain(hide_timeout(ABSENT), live=ABSENT)[0].expected == "***"

    def test_value_that_became_a_secret_is_forgotten(self) -> None:
        scan = Scan({"Setting": REFERENCE}, {"Setting": "planted-two"})
        item, seen = self.retain(scan, "Setting", seen=Observation(expected="planted-one", parts=("1",)))
        assert (seen.expected, seen.parts) == ("***", ())
        assert "planted" not in str(item.live)

    def test_child_that_was_not_read_is_masked(self) -> None:
        scan = Scan({}, {}).change_resource(gaps=(Gap(path=("Rules",)),))
        assert self.retain(scan, "Rules.a", kind=Kind.ADDITION)[0].live == "***"


class TestEvidence:
    def hash(self, path: str, value: Any) -> Observation:
        return Observation(hash=hash_live_value(HASHER, make_record(QUEUE), parse_path(path), value))

    def test_suppressed_difference_has_none(self) -> None:
        scan = Scan({}, {TIMEOUT: 60}).report(Difference(path=(TIMEOUT,), suppression=BY_RULE))
        assert create_checker(scan).check(scan.result).result.differences[0].evidence is None

    def test_deletion_has_no_value(self) -> None:
        assert find_evidence(Scan({}, None)).observation == Observation()

    @pytest.mark.parametrize(
        ("fields", "has_parts"),
        [
            ({}, True),
            ({"kind": Kind.TEMPLATE_MISMATCH}, False),
            ({"kind": Kind.TEMPLATE_MISMATCH, "seen_as_drift": True}, True),
        ],
    )
    def test_only_an_edit_has_hashes(self, fields: Any, *, has_parts: bool) -> None:
        scan = Scan({}, {TIMEOUT: 60}).report(Difference(path=(TIMEOUT,), expected=30, live=60, **fields))
        seen = find_evidence(scan).observation
        assert (bool(seen.parts), seen.expected_hash) == (has_parts, self.hash(TIMEOUT, 30).hash)

    def test_child_is_hashed_as_it_was_found(self) -> None:
        scan = Scan({}, {}).report(Difference(path=("Rules", "a"), live=1, kind=Kind.ADDITION))
        assert find_evidence(scan).observation.hash == self.hash("Rules.a", 1).hash

    @pytest.mark.parametrize(
        ("was", "item", "flags"),
        [
            (60, Difference(path=(TIMEOUT,), live=60), (True, False)),
            (90, Difference(path=(TIMEOUT,), live=60), (False, True)),
            (60, Difference(path=(TIMEOUT,), live="a part"), (False, False)),
            (
                60,
                Difference(path=(TIMEOUT,), live="hash", unhashed=Difference(path=(), live=60)),
                (True, False),
            ),
        ],
    )
    def test_hash_shows_whether_the_value_is_the_same(self, was: int, item: Difference, flags: Any) -> None:
        evidence = find_evidence(
            Scan({}, {TIMEOUT: 60}).report(item), build_finding(seen=self.hash(TIMEOUT, was))
        )
        assert (evidence.previous_key, evidence.is_unchanged, evidence.has_new_hash) == (TIMEOUT, *flags)

    def test_stored_hash_is_kept_without_the_key(self) -> None:
        scan = Scan({TIMEOUT: 30}, {TIMEOUT: 60}, hasher=NO_KEY)
        evidence = find_evidence(scan, build_finding(seen=Observation(hash="k:1")))
        assert (evidence.observation.hash, evidence.has_new_hash) == ("k:1", False)

    def test_path_that_is_no_longer_masked_continues_its_finding(self) -> None:
        scan = Scan({}, {"Map": {"b": 1}}).report(Difference(path=("Map", "b"), live=1))
        assert (
            find_evidence(scan, build_finding("Map.***", seen=self.hash("Map.b", 1))).previous_key
            == "Map.***"
        )

    def test_path_that_is_masked_now_continues_its_finding(self) -> None:
        key = "planted-secret"
        scan = Scan({}, {"Map": {key: 1}}).report(Difference(path=("Map", key), live=1))
        scan.encoder.baseline.redactor.add_no_echo(key)
        assert find_evidence(scan, build_finding(f"Map.{key}")).previous_key == f"Map.{key}"

    @pytest.mark.parametrize(
        ("path", "was", "key"), [("Tags", [TAG], "Tags"), ("Tags", [], ""), (TIMEOUT, 1, "")]
    )
    def test_element_continues_the_finding_of_its_unchanged_list(self, path: str, was: Any, key: str) -> None:
        item = Difference(path=("Tags", "a"), live=TAG, parent=Difference(path=("Tags",)))
        scan = Scan({}, {"Tags": [TAG]}).report(item)
        assert find_evidence(scan, build_finding(path, was)).previous_key == key

    @pytest.mark.parametrize(
        ("tags", "fields", "key"),
        [
            ([TAG], {}, "Tags.a"),
            ([TAG], {"live": "another"}, ""),
            ([TAG], {"state": FindingState.IGNORED}, ""),
            ([TAG], {"path": "Copy.a"}, ""),
            ([TAG, {"Key": "b", "Value": "1"}], {}, ""),
            ([], {"live": "another"}, ""),
        ],
    )
    def test_list_continues_the_finding_of_its_only_edit(self, tags: Any, fields: Any, key: str) -> None:
        scan = Scan({}, {"Tags": tags, "Copy": {"a": TAG}}).report(
            Difference(path=("Tags",), expected=[], live=tags)
        )
        path = fields.get("path", "Tags.a")
        finding = build_finding(path, seen=self.hash(path, fields.get("live", TAG)))
        finding = replace(finding, state=fields.get("state", FindingState.NEW))
        assert find_evidence(scan, finding).previous_key == key

    def test_element_that_is_its_own_key_needs_no_hash(self) -> None:
        item = Difference(path=("ManagedPolicyArns",), expected=[], live=["extra"])
        scan = Scan(make_record(ROLE), {"ManagedPolicyArns": ["extra"]}).report(item)
        assert find_evidence(scan, build_finding("ManagedPolicyArns.extra", "***", type=ROLE)).previous_key


class TestExpectations:
    def has_attachments(self, declared: Any, other: Any, **state: Any) -> bool:
        scan = Scan(make_record_with_unknowns(ROLE, declared), {}, siblings=[other], **state)
        return bool(ExpectationBuilder(scan.scanner, "").build(scan.result, ("Policies",)).attachments)

    @pytest.mark.parametrize(
        ("declared", "properties", "kind", "expected"),
        [
            ({}, {"Roles": ["it"]}, "AWS::IAM::Policy", True),
            ({}, {"RoleName": "it"}, "AWS::IAM::RolePolicy", True),
            ({}, {"Roles": ["other", {"Name": "it"}]}, "AWS::IAM::Policy", False),
            ({}, {"Role": "it"}, "AWS::Lambda::Function", False),
            ({"RoleName": "it"}, {}, "AWS::IAM::Policy", False),
            ({"Policies": "text"}, {"Roles": ["it"]}, "AWS::IAM::Policy", False),
        ],
    )
    def test_attachment_is_a_resource_of_the_service_that_names_this_one(
        self, declared: Any, properties: Any, kind: str, *, expected: bool
    ) -> None:
        assert (
            self.has_attachments(
                declared, make_record_with_unknowns(kind, properties, logical_id="Other", physical_id="other")
            )
            is expected
        )

    def test_attachment_can_be_in_another_stack(self) -> None:
        policy = ForeignResource(
            logical_id="Grant",
            resource_type="AWS::IAM::Policy",
            physical_id="grant",
            properties={"Roles": ["it"]},
            stack=StackRef("Team", "us-east-1", SourceKind.CDKD),
        )
        others: Any = OtherStacks()
        others.find_by_type = lambda *_: iter([policy])
        assert self.has_attachments(
            {}, make_record(QUEUE, logical_id="Other", physical_id="other"), other_stacks=others
        )

    def test_references_are_the_properties_that_only_name_resources(self) -> None:
        references = {"Roles": ["other"], "Role": "other"}
        record = make_record_with_unknowns(QUEUE, references | {"Mixed": ["other", "text"], "Name": "text"})
        scan = Scan(record, {}, siblings=[make_record(QUEUE, logical_id="Other", physical_id="other")])
        assert ExpectationBuilder(scan.scanner, "").select_references(record) == references

    def test_cdkds_capture_is_a_source(self) -> None:
        scans = [Scan(make_record(QUEUE, {}, {TIMEOUT: value}), {}) for value in (30, 60)]
        first, second = (ExpectationBuilder(s.scanner, "").build(s.result, (TIMEOUT,)) for s in scans)
        assert first.captured != second.captured

    @pytest.mark.parametrize(("snapshot_id", "stored"), [("1", "1"), (None, "")])
    def test_snapshot_is_a_source(self, snapshot_id: Any, stored: str) -> None:
        scan = Scan({TIMEOUT: 30}, {TIMEOUT: 60})
        (item,) = create_checker(scan, snapshot_id=snapshot_id).check(scan.result).result.differences
        assert item.evidence
        assert item.evidence.expectation.snapshot == stored


class TestLocations:
    @pytest.mark.parametrize(
        ("ids", "stored", "expected"),
        [
            ({"It": "a", "Twin": "a"}, "a", "It"),
            ({"It": "a"}, None, "It"),
            ({"New": "a"}, None, None),
            ({"It": "b", "New": "a"}, "a", "New"),
            ({"It": "b"}, "a", None),
            ({"New": "a", "Twin": "a"}, "a", None),
        ],
    )
    def test_finding_follows_its_physical_id(self, ids: Any, stored: Any, expected: Any) -> None:
        first, *others = (
            make_record(QUEUE, logical_id=name, physical_id=value) for name, value in ids.items()
        )
        finding = build_finding(before=stored and Expectation(resource=hash_value(stored)))
        assert ResourceLocator(Scan(first, {}, siblings=others).scanner).find_resource(finding) == expected

    @pytest.mark.parametrize(
        ("ids", "masked", "expected"),
        [
            ({"It": "planted-two", "New": "planted-one"}, "planted-one", "New"),
            ({"It": "planted-two"}, "planted-one", "It"),
            ({"New": "planted-one"}, "planted-one", "New"),
            ({"New": "planted-one"}, "another", None),
        ],
    )
    def test_masked_id_also_needs_the_identity(self, ids: Any, masked: str, expected: Any) -> None:
        first, *others = (
            make_record(QUEUE, logical_id=name, physical_id=value) for name, value in ids.items()
        )
        scanner = Scan(first, {}, siblings=others).scanner
        for secret in ("planted-one", "planted-two"):
            scanner.resolver.redactor.add_no_echo(secret)
        identity = identify_resource(make_record(QUEUE, physical_id="planted-one"), StateOrigin(etag="1"))
        before = Expectation(resource=hash_redacted(masked, scanner), identity=identity)
        assert ResourceLocator(scanner).find_resource(build_finding(before=before)) == expected

    @pytest.mark.parametrize(
        ("name", "state"), [("It", FindingState.REPLACED), ("Gone", FindingState.REMOVED)]
    )
    def test_finding_ends_when_its_resource_has_left(self, name: str, state: FindingState) -> None:
        finding = build_finding(logical_id=name, before=Expectation(resource="0"))
        assert create_checker(Scan({}, {}), finding).ends[finding.key].state is state
