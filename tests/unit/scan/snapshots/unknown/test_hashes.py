"""How the hashes of unknown values are selected, compared and stored."""

from dataclasses import replace
from typing import Any

import pytest

from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Gap
from driftwarden.core.model import ABSENT, UNKNOWN, NotComparedCause
from driftwarden.scan.snapshots.unknown.changes import (
    UnknownValueChanges,
    excuse_unavailable,
    find_unknown_value_changes,
)
from driftwarden.scan.snapshots.unknown.hashes import HashChecker
from driftwarden.scan.snapshots.unknown.values import index_unknown_values
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from tests.support.scan.snapshots import (
    FUNCTION,
    NO_KEY,
    NOW,
    QUEUE,
    REFERENCE,
    TIMEOUT,
    Scan,
    make_record_with_unknowns,
)
from tests.support.scanners import make_record

PATH = (TIMEOUT,)


def compare(
    scan: Scan, before: UnknownValueChanges | None = None, open_paths: Any = (), **marks: Any
) -> UnknownValueChanges:
    stored = {
        key: entry.model_copy(update=marks)
        for key, entry in (before or UnknownValueChanges()).entries.items()
    }
    checker = HashChecker(
        encoder=scan.encoder,
        scope=scan.scanner,
        origins=scan.origins,
        open_finding_paths=open_paths,
        now=NOW,
    )
    return find_unknown_value_changes(scan.result, stored, checker)


def hide(live: Any, declared: Any = UNKNOWN, **options: Any) -> Scan:
    return Scan({TIMEOUT: declared}, {} if live is ABSENT else {TIMEOUT: live}, **options)


def tag(key: Any, value: Any) -> dict[str, Any]:
    return {"Key": key, "Value": value}


FIRST = compare(hide(45))
DRIFTED = compare(hide(60), FIRST)


def test_first_value_is_only_recorded() -> None:
    assert (len(FIRST.entries), FIRST.hashed_paths, FIRST.differences) == (1, [], [])
    assert FIRST.detects_edit == {PATH: True}


@pytest.mark.parametrize(
    ("live", "before", "options", "is_reported"),
    [
        (45, FIRST, {}, False),
        (60, FIRST, {}, True),
        (ABSENT, FIRST, {}, True),
        (60, FIRST, {"follows_update": True}, False),
        (60, FIRST, {"follows_update": True, "open_paths": [PATH]}, True),
        (60, DRIFTED, {"follows_update": True}, True),
        (60, FIRST, {"read_format": 99}, False),
        (60, DRIFTED, {"read_format": 99}, True),
    ],
)
def test_only_an_update_or_an_upgrade_explains_a_new_value(
    live: Any, before: UnknownValueChanges, options: Any, *, is_reported: bool
) -> None:
    assert [item.live for item in compare(hide(live), before, **options).differences] == [live] * is_reported


def test_unchanged_value_keeps_its_entry_after_an_upgrade() -> None:
    assert compare(hide(45), FIRST, read_format=99).hashed_paths == [PATH]


@pytest.mark.parametrize(
    ("scan", "open_paths"),
    [
        (hide(45), [PATH]),
        (hide(ABSENT), []),
        (hide(UNKNOWN), []),
        (hide("planted-one", REFERENCE, hasher=NO_KEY), []),
    ],
    ids=["reported", "absent", "unread", "no key"],
)
def test_some_first_values_are_not_recorded(scan: Scan, open_paths: Any) -> None:
    assert compare(scan, open_paths=open_paths).entries == {}


@pytest.mark.parametrize("scan", [hide(UNKNOWN, REFERENCE), hide("planted-two", REFERENCE, hasher=NO_KEY)])
def test_hash_is_kept_while_it_cannot_be_compared(scan: Scan) -> None:
    before = compare(hide("planted-one", REFERENCE))
    assert compare(scan, before) == UnknownValueChanges(entries=before.entries, detects_edit={PATH: False})


def test_changed_secret_is_reported_as_a_hash() -> None:
    changes = compare(hide("planted-two", REFERENCE), compare(hide("planted-one", REFERENCE)))
    (item,) = changes.differences
    assert (item.expected, str(item.live)[:7]) == ("***", "sealed:")


def test_plain_hash_does_not_reveal_a_value_that_became_a_secret() -> None:
    (item,) = compare(hide("planted-two", REFERENCE), FIRST).differences
    assert "planted" not in str(item.live)


@pytest.mark.parametrize(("before", "is_hashed"), [(FIRST, True), (None, False)])
def test_reported_value_is_not_reported_twice(before: Any, *, is_hashed: bool) -> None:
    changes = compare(hide(60).report(Difference(path=PATH)), before, follows_update=True)
    assert (changes.differences, changes.detects_edit) == ([], {PATH: is_hashed})
    assert changes.entries == (before or UnknownValueChanges()).entries


@pytest.mark.parametrize(
    ("live", "entries", "is_hashed"), [({}, 1, True), ({"Map": "text"}, 1, False), ({}, 0, False)]
)
def test_hashes_inside_a_missing_object_are_kept(live: Any, entries: int, *, is_hashed: bool) -> None:
    declared = {"Map": {"a": UNKNOWN}}
    before = compare(Scan(declared, {"Map": {"a": 1}})) if entries else None
    changes = compare(Scan(declared, live).report(Difference(path=("Map",))), before)
    assert (bool(changes.entries), bool(changes.hashed_paths)) == (is_hashed, is_hashed)


def test_partly_known_value_that_is_missing_is_left_to_the_template() -> None:
    before = compare(hide(["a", "b"], ["a", UNKNOWN]))
    assert compare(hide(ABSENT, ["a", UNKNOWN]).report(), before).differences == []


def test_known_value_is_hashed_if_it_can_become_unknown() -> None:
    unknown = make_record_with_unknowns(QUEUE, {TIMEOUT: UNKNOWN})
    before, after = (
        Scan(make_record_with_unknowns(QUEUE, {TIMEOUT: n}, without_lookups=unknown), {TIMEOUT: n})
        for n in (45, 60)
    )
    changes = compare(after, compare(before))
    assert changes.differences == []
    assert compare(Scan(unknown, {TIMEOUT: 60}), changes).hashed_paths == [PATH]


def test_value_that_is_unknown_only_now_is_hashed_too() -> None:
    record = make_record_with_unknowns(
        QUEUE, {TIMEOUT: UNKNOWN}, without_lookups=make_record(QUEUE, {TIMEOUT: 45})
    )
    assert compare(Scan(record, {TIMEOUT: 45})).entries


@pytest.mark.parametrize(("declared", "paths"), [({"DefinitionS3Location": {}}, True), ({}, False)])
def test_definition_in_s3_is_hashed(declared: Any, *, paths: bool) -> None:
    scan = Scan(make_record("StepFunctions::StateMachine"), {"DefinitionString": "{}"}).report()
    scan.record = replace(scan.record, properties=declared)
    assert bool(compare(scan).detects_edit) is paths


def test_each_copy_of_a_policy_is_compared_with_the_unedited_one() -> None:
    def scan_copy(resource: str) -> Scan:
        declared, live = (
            {"Statement": [{"Effect": "Allow", "Action": "a:b", "Resource": r}]} for r in (UNKNOWN, resource)
        )
        return Scan(
            make_record_with_unknowns("IAM::Policy", {"PolicyDocument": declared}), {"PolicyDocument": live}
        )

    scan = scan_copy("a").change(copies={"role/a": scan_copy("b").result, "role/b": scan_copy("b").result})
    changes = compare(scan, compare(scan_copy("a")))
    assert [item.target for item in changes.differences] == ["role/a", "role/b"]


@pytest.mark.parametrize(
    ("kind", "declared", "live", "expected"),
    [
        (QUEUE, {"A": 1, "B": UNKNOWN}, {"A": 1, "B": 2}, {("B",): ["2"]}),
        (QUEUE, {"Arn": UNKNOWN}, {"Arn": "a"}, {}),
        (QUEUE, {"QueueName": UNKNOWN}, {"QueueName": "a"}, {}),
        (FUNCTION, {"Code": {"S3Key": UNKNOWN}}, {}, {}),
        ("AWS::ECS::Service", {"DesiredCount": UNKNOWN}, {"DesiredCount": 1}, {}),
        (QUEUE, {"A": UNKNOWN}, {}, {("A",): []}),
        (QUEUE, {"A": UNKNOWN}, {"A": {"b": [1, 2]}}, {("A",): ["b=1", "b=2"]}),
        (QUEUE, {"A": [{"b": UNKNOWN, "c": 1}]}, {"A": [{"b": 2, "c": 1, "d": 3}]}, {("A",): ["b=2"]}),
        (
            QUEUE,
            {"Tags": [tag("a", UNKNOWN), tag("b", "1")]},
            {"Tags": [tag("a", "2")]},
            {("Tags", "a"): ["Value=2"]},
        ),
        (
            QUEUE,
            {"Tags": [tag(UNKNOWN, "1"), tag("b", "1")]},
            {"Tags": [tag("a", "1"), tag("b", "1"), tag("c", "2")]},
            {("Tags",): ["Key=a"]},
        ),
        (QUEUE, {"Tags": [tag(UNKNOWN, "1")]}, {"Tags": [tag("a", "1"), tag("b", "1")]}, {("Tags",): []}),
    ],
)
def test_only_the_editable_unknown_fields_are_hashed(
    kind: str, declared: Any, live: Any, expected: Any
) -> None:
    scan = Scan(make_record(kind), {})
    values = index_unknown_values(
        ResourceDiffer.from_record(scan.record, declared, scan.scanner.context), declared, live
    )
    assert {path: value.scalars for path, value in values.items()} == expected


@pytest.mark.parametrize(
    ("detects_edit", "is_unavailable", "has_other_gap", "is_excused"),
    [
        ({("A", "b"): True, ("B",): False}, True, False, True),
        ({("A", "b"): True}, True, True, True),
        ({("A", "b"): True}, False, False, False),
        ({("A", "b"): True, ("A", "c"): False}, True, False, False),
        ({}, True, False, False),
    ],
)
def test_denied_reference_needs_no_action_if_hashes_watch_it(
    detects_edit: Any, *, is_unavailable: bool, has_other_gap: bool, is_excused: bool
) -> None:
    gap = Gap(path=("A", 0), fixable=True)
    others = (Gap(path=("C",), fixable=True),) * has_other_gap
    resource = replace(hide(1).result.resource, gaps=(gap, *others), cause=NotComparedCause.REFUSED)
    baseline = ResolvedBaseline(values={}, gaps=(gap,), unavailable=(gap.path,) * is_unavailable)
    resource = excuse_unavailable(resource, baseline, UnknownValueChanges(detects_edit=detects_edit))
    assert resource.gaps == (replace(gap, fixable=not is_excused), *others)
    assert (resource.cause is NotComparedCause.REFUSED) is (has_other_gap or not is_excused)


@pytest.mark.parametrize(
    ("declaration", "is_masked"),
    [(None, False), ("other", True)],
    ids=["same declaration", "new declaration"],
)
def test_reference_that_was_no_secret_stays_plain_while_it_is_unreadable(
    declaration: Any, *, is_masked: bool
) -> None:
    scan = hide("planted-two", REFERENCE)
    (entry,) = compare(scan).entries.values()
    (item,) = compare(scan, FIRST, declaration=declaration or entry.declaration).differences
    assert (item.expected == "***") is is_masked
