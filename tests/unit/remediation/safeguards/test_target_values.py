"""Which value replaces an undeclared one: the snapshot's, AWS's initial value, or none."""

from dataclasses import replace
from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.findings import ExpectedFrom, Kind
from driftwarden.core.model import Acceptance, Properties, ResourceState
from driftwarden.core.selector import ResourceSelector
from driftwarden.remediation.model.items import PlannedRemoval
from driftwarden.remediation.plan.removal import plan_removal
from driftwarden.remediation.safeguards.snapshot_values import SNAPSHOT_LABEL
from driftwarden.remediation.safeguards.target_values import choose_target
from driftwarden.remediation.write.desired import DesiredProperties
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.resource.undeclared_targets import has_replacement
from driftwarden.scan.settings import ScanSettings
from tests.support.scan.captures import ScannerMemory
from tests.support.scanners import make_record, make_scanner, rescan_offline, wrap_evaluated
from tests.support.tables import table

BLOCK = "PublicAccessBlockConfiguration"
SETTINGS = ("BlockPublicAcls", "BlockPublicPolicy", "IgnorePublicAcls", "RestrictPublicBuckets")


def revert(
    record: ResourceState,
    before: Properties | None,
    live: Properties,
    only: str = "",
    acceptances: tuple[Acceptance, ...] = (),
) -> tuple[list[PlannedRemoval], Properties]:
    """Return the items and the result of all removals. A scanner captured `before`, unless that is None."""
    scanner = make_scanner(record, (), "report", *acceptances)
    settings = ScanSettings(only=ResourceSelector.parse([only] if only else []), strict=False)
    if before is not None:
        settings = replace(settings, load_memory=ScannerMemory().load)
        rescan_offline(scanner, record, before, settings)
    result = rescan_offline(scanner, record, live, settings)
    resolved = plan_removal(result, scanner, settings.only)
    if resolved is None:
        assert [finding.revertible for finding in result.findings] == [False]
        return [], live
    assert all(finding.revertible for finding in result.findings)
    paths = [item.path_segments for item in resolved.removal.removable]
    return list(resolved.removal.items), resolved.apply(DesiredProperties(values=dict(live)), paths).values


def ownership(value: str) -> Properties:
    return {"OwnershipControls": {"Rules": [{"ObjectOwnership": value}]}}


@pytest.mark.parametrize(
    ("kind", "before", "live"),
    [
        ("Lambda::Function", {"EphemeralStorage": {"Size": 512}}, {"EphemeralStorage": {"Size": 2048}}),
        ("Lambda::Function", {"RecursiveLoop": "Terminate"}, {"RecursiveLoop": "Allow"}),
        ("S3::Bucket", {BLOCK: dict.fromkeys(SETTINGS, True)}, {BLOCK: dict.fromkeys(SETTINGS, False)}),
        ("S3::Bucket", ownership("BucketOwnerEnforced"), ownership("ObjectWriter")),
        ("Glue::Job", {"Timeout": 480}, {"Timeout": 5}),
    ],
)
def test_earlier_value_is_written_with_a_label(kind: str, before: Properties, live: Properties) -> None:
    items, values = revert(make_record(kind, {}), before, live)
    assert values == before
    assert all(SNAPSHOT_LABEL in item.details and not item.safeguard for item in items)


def test_earlier_text_is_not_written() -> None:
    live = {"GlueVersion": "5.0"}
    assert revert(make_record("Glue::Job", {}), {"GlueVersion": "4.0"}, live)[1] == live


def test_accepted_text_is_not_written() -> None:
    accepted = Acceptance(
        id="1",
        path=("GlueVersion",),
        value="4.0",
        accepted_by="me",
        accepted_at="2026-01-01T00:00:00Z",
    )
    job = make_record("Glue::Job", {})
    assert revert(job, {"GlueVersion": "4.0"}, {"GlueVersion": "5.0"}, acceptances=(accepted,))[1] == {
        "GlueVersion": "5.0"
    }


def test_initial_value_is_not_written_if_another_earlier_one_is_known() -> None:
    live = ownership("BucketOwnerPreferred")
    items, values = revert(make_record("S3::Bucket", {}), {"OwnershipControls": {"Rules": []}}, live)
    assert values != ownership("BucketOwnerEnforced")
    assert [item.to for item in items] == [None]


@pytest.mark.parametrize("only", ["", "It:OwnershipControls"])
def test_initial_value_needs_a_selection_without_a_snapshot(only: str) -> None:
    (item,), values = revert(make_record("S3::Bucket", {}), None, ownership("ObjectWriter"), only)
    assert values == ownership("BucketOwnerEnforced")
    assert (bool(item.safeguard), "AWS's initial value" in item.how) == (not only, True)


def test_block_public_access_is_restored_if_the_template_omits_it() -> None:
    live: dict[str, Any] = {BLOCK: dict.fromkeys(SETTINGS, False)}
    items, values = revert(make_record("S3::Bucket", {}), None, live)
    assert values == {BLOCK: dict.fromkeys(SETTINGS, True)}
    assert not any(item.safeguard for item in items)


LOOP = Difference(path=("RecursiveLoop",), live="Allow", kind=Kind.UNDECLARED)
SIZE = Difference(path=("MemorySize",), expected=256, live=512, kind=Kind.UNDECLARED, revertible=False)
HASHED_SIZE = replace(SIZE, live="sha256:1f")


def choose(item: Difference, live: Properties | None, *changes: Difference, **declared: Any) -> Difference:
    """Choose the target for a function whose snapshot shows `changes`."""
    record = make_record("Lambda::Function", declared)
    result = wrap_evaluated(
        ComparedResource(record=record, resource=Mock(), live=live), snapshot_changes=changes
    )
    return choose_target(result, make_scanner(record, (), "drift"), item)


@table(
    "item, live, changes",
    {
        "declared value": (replace(LOOP, kind=Kind.MODIFIED), {"RecursiveLoop": "Allow"}, []),
        "resource was not read": (HASHED_SIZE, None, [HASHED_SIZE]),
        "already the initial value": (replace(LOOP, live="Terminate"), {"RecursiveLoop": "Terminate"}, []),
        "earlier value was empty": (LOOP, {"RecursiveLoop": "Allow"}, [replace(LOOP, expected=[])]),
        "other resources declare the rest": (
            replace(LOOP, path=("Layers",), live=["a"]),
            {"Layers": ["a", "b"]},
            [],
        ),
        "no change in the snapshot": (SIZE, {"MemorySize": 512}, []),
        "only a part of the live value": (SIZE, {"MemorySize": 1024}, [SIZE]),
        "already the earlier value": (HASHED_SIZE, {"MemorySize": 256}, [HASHED_SIZE]),
    },
)
def test_difference_gets_no_other_target(
    item: Difference, live: Properties | None, changes: list[Difference]
) -> None:
    assert choose(item, live, *changes) == item


@table(
    "item, declared, is_revertible",
    {
        "number": (SIZE, {}, True),
        "hashed live value": (HASHED_SIZE, {}, True),
        "declared": (SIZE, {"MemorySize": 512}, False),
    },
)
def test_change_that_only_the_snapshot_shows(
    item: Difference, declared: Properties, is_revertible: bool
) -> None:
    assert choose(item, {"MemorySize": 512}, item, **declared).revertible is is_revertible


def test_element_that_becomes_revertible_knows_its_list() -> None:
    tag = {"Key": "a", "Value": "b"}
    item = Difference(path=("Tags", "a"), live=tag, kind=Kind.UNDECLARED, revertible=False)
    assert choose(item, {"Tags": [tag]}, item).parent == Difference(path=("Tags",), live=[tag])


@table(
    "target, is_replaced",
    {
        "earlier value": (replace(SIZE, expected_from=ExpectedFrom.SNAPSHOT), True),
        "captured value": (replace(SIZE, expected_from=ExpectedFrom.CAPTURE), False),
        "declared value": (replace(SIZE, kind=Kind.MODIFIED), False),
        "no value": (LOOP, False),
    },
)
def test_undeclared_value_is_replaced_or_removed(target: Difference, is_replaced: bool) -> None:
    assert has_replacement(target) is is_replaced


def test_initial_value_does_not_replace_an_expected_one() -> None:
    item = replace(LOOP, expected="Terminate", expected_from=ExpectedFrom.CAPTURE)
    assert choose(item, {"RecursiveLoop": "Allow"}).expected_from is ExpectedFrom.CAPTURE
