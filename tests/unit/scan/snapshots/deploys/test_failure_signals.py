"""The signal that a failed operation left a value, and what later scans remember of it."""

from dataclasses import replace
from typing import Any

import pytest

from driftwarden.core.answer import Answer
from driftwarden.core.code_check import CodeCheck
from driftwarden.core.difference import Difference
from driftwarden.core.findings import ExpectedFrom, Gap, Kind
from driftwarden.core.model import ABSENT, UNKNOWN, FailedOperation, Outcome, RecordedVersion
from driftwarden.scan.snapshots.deploys.failed_stacks import (
    FailureFilter,
    exclude_failure_effects,
    select_snapshot,
)
from driftwarden.scan.snapshots.deploys.failure_signals import FailureSignalFinder
from driftwarden.scan.snapshots.live import LiveLookups
from driftwarden.scan.snapshots.storage.document import FailureSnapshot, FailureValue, ResourceSnapshot
from tests.support.scan.snapshots import (
    BY_RULE,
    FUNCTION,
    NO_KEY,
    NOW,
    QUEUE,
    REFERENCE,
    ROLE,
    TIMEOUT,
    Scan,
    make_record_with_unknowns,
)
from tests.support.scanners import make_record

IT = frozenset({"It"})
NOTHING: frozenset[str] = frozenset()
DELAY = "DelaySeconds"


def fail(template: Any, live: Any, *versions: Any, hasher: Any = None, **fields: Any) -> Scan:
    """Scan a resource after a failed update. `versions` are the states that the stack's events record."""
    record = make_record_with_unknowns(QUEUE, template) if isinstance(template, dict) else template
    recorded = [RecordedVersion(records={"It": record}, recorded=NOTHING)]
    if versions:
        records = [
            make_record_with_unknowns(record.resource_type, item) if isinstance(item, dict) else item
            for item in versions
        ]
        recorded = [RecordedVersion(records={"It": item}, recorded=IT) for item in records]
    operation = FailedOperation(
        revision="1",
        is_update=True,
        reached=NOTHING,
        uncertain=IT,
        unrecorded=NOTHING,
        undeleted=NOTHING,
        uncreated=NOTHING,
        load_versions=lambda: recorded,
    )
    scan = Scan(record, live, is_stable=False, failed_operation=replace(operation, **fields))
    scan.hasher = hasher or scan.hasher
    return scan


def find(scan: Scan, snapshot: ResourceSnapshot | None = None) -> str:
    operation = scan.scanner.state.failed_operation
    assert operation
    return (
        FailureSignalFinder(scan.scanner, LiveLookups(scan.scanner), operation, scan.result, snapshot)
        .find(scan.result.differences[0])
        .name
    )


def remember(properties: Any, **fields: Any) -> ResourceSnapshot:
    return Scan(properties, properties).build_snapshot(**fields)


class TestValues:
    @pytest.mark.parametrize(
        ("live", "versions", "fields", "signal"),
        [
            (45, [{TIMEOUT: 45}], {}, "STACK_EVENT"),
            (90, [{TIMEOUT: 45}], {}, "NONE"),
            (90, [], {}, "FAILED_DEPLOY"),
            (90, [], {"uncertain": NOTHING}, "NONE"),
            (90, [{TIMEOUT: UNKNOWN}], {}, "FAILED_DEPLOY"),
            (90, [make_record(QUEUE, {TIMEOUT: 90}, physical_id="deleted")], {}, "NONE"),
        ],
    )
    def test_events_explain_only_the_values_that_they_show(
        self, live: int, versions: Any, fields: Any, signal: str
    ) -> None:
        assert find(fail({TIMEOUT: 60}, {TIMEOUT: live}, *versions, **fields)) == signal

    def test_version_that_was_not_compared_proves_nothing(self) -> None:
        version = make_record(QUEUE, {TIMEOUT: 45, "Setting": REFERENCE})
        scan = fail({"Setting": "a"}, {TIMEOUT: 45, "Setting": "b"}, version)
        assert find(scan.report(Difference(path=("Setting",), live="b"))) == "FAILED_DEPLOY"

    def test_events_do_not_show_the_stacks_tags(self) -> None:
        declared = {"Tags": [{"Key": "a", "Value": "1"}]}
        assert find(fail(declared, {"Tags": [{"Key": "a", "Value": "2"}]}, declared)) == "FAILED_DEPLOY"

    @pytest.mark.parametrize(
        ("before", "fields", "signal"),
        [
            (remember({TIMEOUT: 90}), {}, "CORRECT_BEFORE"),
            (remember({TIMEOUT: 45}), {}, "NONE"),
            (remember({TIMEOUT: 45}, correct_values=None), {}, "FAILED_DEPLOY"),
            (remember({TIMEOUT: 60}, correct_values=None), {}, "NONE"),
            (remember({TIMEOUT: 45}, deployment=None), {}, "FAILED_DEPLOY"),
            (remember({TIMEOUT: 45}), {"reached": IT}, "NONE"),
            (remember({TIMEOUT: 60}), {"reached": IT}, "FAILED_DEPLOY"),
        ],
    )
    def test_snapshot_shows_the_earlier_value(self, before: Any, fields: Any, signal: str) -> None:
        assert find(fail({TIMEOUT: 60}, {TIMEOUT: 90}, **fields), before) == signal

    def test_interrupted_write_can_leave_any_value(self) -> None:
        record = make_record(QUEUE, {TIMEOUT: 60}, is_deployed=Answer.unknown("It failed."))
        assert find(fail(record, {TIMEOUT: 90}, reached=IT), remember({TIMEOUT: 45})) == "FAILED_DEPLOY"

    def test_snapshot_shows_the_earlier_value_of_an_omitted_setting(self) -> None:
        scan = fail({}, {TIMEOUT: 90}).report(
            Difference(path=(TIMEOUT,), live=90, expected_from=ExpectedFrom.SNAPSHOT)
        )
        assert find(scan, remember({TIMEOUT: 45}, correct_values=None)) == "NONE"

    @pytest.mark.parametrize(
        ("template", "version", "fields", "signal"),
        [
            ({}, {"Setting": 5}, {}, "STACK_EVENT"),
            ({}, {}, {}, "FAILED_DEPLOY"),
            ({"Setting": 5}, {"Setting": 5}, {}, "FAILED_DEPLOY"),
            ({}, {"Setting": 5}, {"unhashed": Difference(path=("Setting",))}, "FAILED_DEPLOY"),
        ],
    )
    def test_only_a_version_that_declares_a_stored_value_explains_it(
        self, template: Any, version: Any, fields: Any, signal: str
    ) -> None:
        item = Difference(path=("Setting",), live=5, expected_from=ExpectedFrom.SNAPSHOT, **fields)
        assert find(fail(template, {"Setting": 5}, version).report(item)) == signal

    @pytest.mark.parametrize(
        ("version", "before", "kind", "signal"),
        [
            ({}, None, Kind.MODIFIED, "STACK_EVENT"),
            ({}, remember({"Setting": 1}), Kind.MODIFIED, "NONE"),
            ({}, remember({"Setting": 1}), Kind.UNDECLARED, "STACK_EVENT"),
            ({"Setting": 5}, remember({"Setting": 1}), Kind.MODIFIED, "STACK_EVENT"),
        ],
    )
    def test_snapshot_overrules_a_version_that_omits_the_setting(
        self, version: Any, before: Any, kind: Kind, signal: str
    ) -> None:
        scan = fail({"Setting": 2}, {"Setting": 5}, version)
        assert find(scan.report(Difference(path=("Setting",), live=5, kind=kind)), before) == signal

    @pytest.mark.parametrize(
        ("check", "signal"),
        [
            (CodeCheck(declaration="", expected_hash="a"), "STACK_EVENT"),
            (CodeCheck(declaration=""), "FAILED_DEPLOY"),
            (None, "FAILED_DEPLOY"),
        ],
    )
    def test_version_explains_code_only_if_its_hash_is_known(
        self, monkeypatch: pytest.MonkeyPatch, check: Any, signal: str
    ) -> None:
        monkeypatch.setattr(
            "driftwarden.scan.snapshots.live.verify_code",
            lambda _, results, *__: [replace(results[0], code_check=check)],
        )
        scan = fail(make_record(FUNCTION), {}, {}).report(Difference(path=("CodeSha256",), live="a"))
        assert find(scan, scan.build_snapshot(correct_values=None)) == signal

    @pytest.mark.parametrize(
        ("name", "live", "undeleted", "is_explained"),
        [
            ("ManagedPolicyArns", ABSENT, IT, True),
            ("ManagedPolicyArns", [], IT, True),
            ("ManagedPolicyArns", ["added"], IT, False),
            ("ManagedPolicyArns", ABSENT, NOTHING, False),
            ("Description", ABSENT, IT, False),
        ],
    )
    def test_deletion_explains_only_what_it_detaches(
        self, name: str, live: Any, undeleted: Any, *, is_explained: bool
    ) -> None:
        scan = fail(make_record(ROLE), {}, undeleted=undeleted).report(Difference(path=(name,), live=live))
        assert (find(scan) == "DETACHED_FOR_DELETION") is is_explained


class TestDeletions:
    @pytest.mark.parametrize(
        ("source_id", "versions", "fields", "before", "signal"),
        [
            ("other", [], {"undeleted": IT}, None, "UNWANTED_RESOURCE"),
            ("other", [], {}, None, "FAILED_DEPLOY"),
            ("it", [], {}, None, "NONE"),
            ("other", [], {"uncertain": NOTHING}, None, "NONE"),
            ("other", [{}], {}, None, "NONE"),
            ("other", [], {}, remember({}), "NONE"),
            ("other", [], {}, remember({TIMEOUT: 1}), "FAILED_DEPLOY"),
            ("other", [], {}, remember({}, deployment=None), "FAILED_DEPLOY"),
        ],
    )
    def test_resource_may_exist_under_an_earlier_id(
        self, source_id: str, versions: Any, fields: Any, before: Any, signal: str
    ) -> None:
        assert (
            find(fail(make_record(QUEUE, source_id=source_id), None, *versions, **fields), before) == signal
        )

    @pytest.mark.parametrize(("live", "signal"), [(45, "STACK_EVENT"), (90, "NONE")])
    def test_resource_that_is_intact_under_a_recorded_id_was_not_deleted(
        self, live: int, signal: str
    ) -> None:
        scan = fail({}, None, make_record(QUEUE, {TIMEOUT: 45}, physical_id="old"))
        scan.scanner = replace(scan.scanner, live={"old": {TIMEOUT: live}})
        assert find(scan) == signal

    @pytest.mark.parametrize(
        ("fields", "outcome"),
        [
            ({"undeleted": IT}, Outcome.CLEAN),
            ({}, Outcome.NOT_COMPARED),
            ({"uncertain": NOTHING}, Outcome.DELETED),
        ],
    )
    def test_outcome_follows_the_signal(self, fields: Any, outcome: Outcome) -> None:
        scan = fail({}, None, **fields)
        result, _, uncertain = exclude_failure_effects(scan.scanner, LiveLookups(scan.scanner), scan.result)
        assert (result.resource.outcome, bool(uncertain)) == (outcome, not fields)


def create_filter(scan: Scan, earlier: FailureSnapshot | None = None, **fields: Any) -> FailureFilter:
    stored = ResourceSnapshot(first_read_at=NOW, failure=earlier, **fields)
    return FailureFilter(
        scope=scan.scanner,
        lookups=LiveLookups(scan.scanner),
        result=scan.result,
        rater=scan.rater,
        stored=stored,
        hasher=scan.hasher,
    )


def record(scan: Scan, earlier: FailureSnapshot | None = None) -> FailureSnapshot:
    failure = create_filter(scan, earlier).build_snapshot()
    assert failure
    return failure


def list_signals(failure: FailureSnapshot) -> list[str]:
    return [value.evidence for value in failure.values]


class TestFilter:
    @pytest.mark.parametrize(
        ("versions", "differences", "is_uncertain", "verdicts"),
        [([{TIMEOUT: 45}], 0, False, ["ADOPTED"]), ([], 0, True, []), ([{TIMEOUT: 50}], 1, False, [])],
    )
    def test_difference_is_removed_kept_or_a_gap(
        self, versions: Any, differences: int, verdicts: list[str], *, is_uncertain: bool
    ) -> None:
        scan = fail({TIMEOUT: 60}, {TIMEOUT: 45}, *versions)
        result, origins, uncertain = exclude_failure_effects(
            scan.scanner, LiveLookups(scan.scanner), scan.result
        )
        assert (len(result.differences), bool(uncertain)) == (differences, is_uncertain)
        assert ([item.verdict.name for item in origins], result.live) == (verdicts, {TIMEOUT: 45})
        assert (result.resource.outcome, result.resource.cause) == (scan.result.resource.outcome, None)

    def test_explained_value_leaves_the_outcome_of_an_incomplete_read(self) -> None:
        scan = fail({TIMEOUT: 60}, {TIMEOUT: 45}, {TIMEOUT: 45}).change_resource(outcome=Outcome.NOT_COMPARED)
        assert create_filter(scan).apply().result.resource.outcome is Outcome.NOT_COMPARED

    def test_result_is_filtered_only_after_a_failure(self) -> None:
        scan = Scan({}, {})
        assert (
            exclude_failure_effects(scan.scanner, LiveLookups(scan.scanner), scan.result).result
            is scan.result
        )

    @pytest.mark.parametrize("fields", [{"suppression": BY_RULE}, {"is_unverified": True}])
    def test_difference_that_another_step_decided_stays(self, fields: Any) -> None:
        scan = fail({TIMEOUT: 60}, {TIMEOUT: 45}).report(Difference(path=(TIMEOUT,), live=45, **fields))
        assert create_filter(scan).apply().result.differences == scan.result.differences

    @pytest.mark.parametrize(("unsettled", "paths"), [(TIMEOUT, ((TIMEOUT,),)), (DELAY, ())])
    def test_cdkd_keeps_its_uncertain_differences(self, unsettled: str, paths: Any) -> None:
        scan = Scan(make_record(QUEUE, {TIMEOUT: 60}, unsettled=(unsettled,)), {TIMEOUT: 45})
        result, _, uncertain = exclude_failure_effects(scan.scanner, LiveLookups(scan.scanner), scan.result)
        assert (uncertain, result.differences) == (paths, scan.result.differences)

    def test_later_change_is_explained_as_an_edit(self) -> None:
        earlier = record(fail({TIMEOUT: 60}, {TIMEOUT: 45}))
        (decision,) = create_filter(fail({TIMEOUT: 60}, {TIMEOUT: 50}), earlier).apply().origins
        assert decision.verdict.name == "DIFFERS"

    def test_snapshot_of_a_replaced_resource_is_no_signal(self) -> None:
        other = Scan(make_record(QUEUE, {TIMEOUT: 50}, physical_id="old"), {TIMEOUT: 50}).build_snapshot()
        fields: Any = {"deployment": other.deployment, "correct_values": other.correct_values}
        assert create_filter(fail({TIMEOUT: 60}, {TIMEOUT: 45}), **fields).apply().uncertain_paths


class TestRecords:
    EXPLAINED = record(fail({TIMEOUT: 60}, {TIMEOUT: 45}, {TIMEOUT: 45}))

    @pytest.mark.parametrize(
        ("live", "versions", "revision", "signal"),
        [
            (45, [], "1", ["STACK_EVENT"]),
            (60, [], "1", []),
            (90, [], "1", ["CHANGED_LATER", "STACK_EVENT"]),
            (90, [{TIMEOUT: 45}], "1", ["NONE", "STACK_EVENT"]),
            (45, [{TIMEOUT: 60}], "2", ["NONE"]),
            (90, [], "2", ["FAILED_DEPLOY"]),
        ],
    )
    def test_explanation_lasts_until_the_next_operation(
        self, live: int, versions: Any, revision: str, signal: list[str]
    ) -> None:
        scan = fail({TIMEOUT: 60}, {TIMEOUT: live}, *versions, revision=revision)
        assert list_signals(record(scan, self.EXPLAINED)) == signal

    def test_edit_stays_one_after_another_failure(self) -> None:
        earlier = record(fail({TIMEOUT: 60}, {TIMEOUT: 90}, {TIMEOUT: 45}))
        assert list_signals(record(fail({TIMEOUT: 60}, {TIMEOUT: 90}, revision="2"), earlier)) == ["NONE"]

    def test_uncertain_value_is_forgotten_when_it_is_replaced(self) -> None:
        earlier = record(fail({TIMEOUT: 60}, {TIMEOUT: 45}))
        assert list_signals(record(fail({TIMEOUT: 60}, {TIMEOUT: 90}), earlier)) == ["CHANGED_LATER"]

    def test_same_value_at_another_path_is_not_explained(self) -> None:
        assert list_signals(record(fail({DELAY: 60}, {DELAY: 45}), self.EXPLAINED)) == ["CHANGED_LATER"]

    @pytest.mark.parametrize(
        ("gap", "signal"),
        [
            (Gap(path=(TIMEOUT,), fixable=True), ["STACK_EVENT"]),
            (Gap(path=(TIMEOUT,)), []),
            (Gap(path=(DELAY,), fixable=True), []),
        ],
    )
    def test_explained_value_is_kept_while_it_cannot_be_read(self, gap: Gap, signal: list[str]) -> None:
        failure = record(fail({}, {}).change_resource(gaps=(gap,)), self.EXPLAINED)
        assert (list_signals(failure), failure.unread_paths) == (signal, ())

    @pytest.mark.parametrize(("fixable", "signal"), [(True, "FAILED_DEPLOY"), (False, "CHANGED_LATER")])
    @pytest.mark.parametrize("unread", [0, 1])
    def test_value_that_a_scan_could_not_read_has_not_changed(
        self, unread: int, signal: str, *, fixable: bool
    ) -> None:
        scans = [fail({TIMEOUT: 60}, {TIMEOUT: live}) for live in (60, 90)]
        scans[unread].change_resource(gaps=(Gap(path=(TIMEOUT,), fixable=fixable),))
        assert list_signals(record(scans[1], record(scans[0]))) == [signal]

    def test_failed_read_keeps_the_record(self) -> None:
        assert record(fail({}, None).report(), self.EXPLAINED) == self.EXPLAINED

    def test_deletion_is_recorded(self) -> None:
        assert list_signals(record(fail({}, None, undeleted=IT), self.EXPLAINED)) == ["UNWANTED_RESOURCE"]

    @pytest.mark.parametrize(("second", "signal"), [(ABSENT, "FAILED_DEPLOY"), (45, "CHANGED_LATER")])
    def test_removal_is_recognized_again(self, second: Any, signal: str) -> None:
        first, later = (
            fail({DELAY: 60}, {DELAY: 45}).report(Difference(path=(DELAY,), live=live))
            for live in (ABSENT, second)
        )
        assert record(first).values[0].hash == ""
        assert list_signals(record(later, record(first))) == [signal]

    @pytest.mark.parametrize(("name", "hides_values"), [("Setting", False), (DELAY, True)])
    def test_secret_is_recorded_only_with_a_key(self, name: str, *, hides_values: bool) -> None:
        item = Difference(path=(name,), live="planted-one", hides_values=hides_values)
        scans = [
            fail({"Setting": REFERENCE, DELAY: 60}, {"Setting": "planted-one", DELAY: 45}, hasher=key).report(
                item
            )
            for key in (None, NO_KEY)
        ]
        with_key, without = map(record, scans)
        assert (with_key.values[0].hash[:7], without.values[0].hash) == ("sealed:", "***")
        assert list_signals(record(scans[0], without)) == ["FAILED_DEPLOY"]

    def test_real_value_is_hashed_whatever_its_stored_form(self) -> None:
        item = Difference(path=(TIMEOUT,), live="hash", unhashed=Difference(path=(TIMEOUT,), live=45))
        assert record(fail({}, {}).report(item)).values[0].hash == self.EXPLAINED.values[0].hash

    def test_unknown_name_of_signal_is_a_doubt(self) -> None:
        value = FailureValue(path=(TIMEOUT,), hash=self.EXPLAINED.values[0].hash, evidence="NEWER")
        earlier = FailureSnapshot(revision="1", values=(value,))
        assert list_signals(record(fail({TIMEOUT: 60}, {TIMEOUT: 45}), earlier)) == ["FAILED_DEPLOY"]


@pytest.mark.parametrize(("revision", "declared"), [("1", 60), ("2", 45), ("", 45)])
def test_snapshot_of_a_failed_update_is_used_until_the_next_operation(revision: str, declared: int) -> None:
    failure = FailureSnapshot(revision="1", last_deployed=remember({TIMEOUT: 45}))
    selected = select_snapshot(remember({TIMEOUT: 60}, failure=failure), revision)
    assert selected.deployment == remember({TIMEOUT: declared}).deployment
