"""The rule for a change's origin, and the signal that a changed template gives about omitted values."""

from dataclasses import replace
from typing import Any

import pytest

from driftwarden.core.model import Provenance
from driftwarden.scan.snapshots.origin import ChangedValue, DeploySignal, OriginKind, find_origin
from tests.support.scan.captures import SOURCES, WatchedResource
from tests.support.scanners import make_record

DEPLOY, EDIT, UNKNOWN = OriginKind.DEPLOY, OriginKind.EDIT, OriginKind.UNKNOWN
ORIGINS = {
    "CORRECT_BEFORE STACK_EVENT ONLY_WRITER UNWANTED_RESOURCE IMPLIED_BY_TEMPLATE": (DEPLOY, DEPLOY, DEPLOY),
    "PROPERTY_CHANGED RESOURCE_UPDATED ATTACHMENT_CHANGED": (DEPLOY, EDIT, EDIT),
    "OWNER_DEPLOYED NO_OTHER_WRITER DETACHED_FOR_DELETION": (DEPLOY, EDIT, EDIT),
    "EXPECTED_IS_PENDING": (DEPLOY, DEPLOY, DEPLOY),
    "DEPLOY_RUNNING PENDING_APPLIED STILL_CREATING": (DEPLOY, EDIT, EDIT),
    "FIRST_READ NEWLY_READ RESOURCE_REPLACED FILLED_IN_BY_AWS": (DEPLOY, EDIT, EDIT),
    "FAILED_DEPLOY": (UNKNOWN, EDIT, EDIT),
    "CHANGED_LATER OTHER_WRITER READ_LATE NONE": (EDIT, EDIT, EDIT),
}
"""For an ordinary value, that of an open finding, and a critical one."""
BLOCK = "PublicAccessBlockConfiguration"
ALL_ON = dict.fromkeys(
    ("BlockPublicAcls", "IgnorePublicAcls", "BlockPublicPolicy", "RestrictPublicBuckets"), True
)
ACLS_ONLY = {"BlockPublicAcls": True, "IgnorePublicAcls": True}
POLICY_OFF = {"BlockPublicPolicy": False, "RestrictPublicBuckets": False}
both_sources = pytest.mark.parametrize("source", SOURCES)


@pytest.mark.parametrize("signal", DeploySignal)
def test_only_proof_explains_an_open_finding_or_a_critical_value(signal: DeploySignal) -> None:
    (expected,) = (kinds for names, kinds in ORIGINS.items() if signal.name in names.split())
    changes = (
        ChangedValue(is_critical=lambda: False),
        ChangedValue(is_critical=lambda: False, is_reported=True),
        ChangedValue(is_critical=lambda: True),
    )
    origins = [find_origin(change, signal) for change in changes]
    assert tuple(origin.kind for origin in origins) == expected
    assert all(origin.reason.startswith(signal.description) for origin in origins)


def watch(source: str, kind: str, declared: Any, live: Any) -> WatchedResource:
    resource = WatchedResource(source, make_record(kind, declared), live)
    assert resource.scan() == []
    return resource


@both_sources
@pytest.mark.parametrize("before", [{}, {BLOCK: ALL_ON}], ids=["object is new", "fields are removed"])
def test_protection_that_the_new_template_omits_is_no_drift(source: str, before: Any) -> None:
    resource = watch(source, "S3::AccessPoint", before, {BLOCK: ALL_ON})
    resource.deploy({BLOCK: ACLS_ONLY}, {BLOCK: ACLS_ONLY | POLICY_OFF})
    assert resource.scan() == resource.scan() == []


def test_template_that_was_not_applied_turns_nothing_off() -> None:
    point = watch("cloudformation", "S3::AccessPoint", {}, {BLOCK: ALL_ON})
    deployed_at = point.record.deployed_at
    point.deploy({BLOCK: ACLS_ONLY}, {BLOCK: ALL_ON | {"BlockPublicPolicy": False}})
    point.record = replace(point.record, deployed_at=deployed_at)
    assert point.scan() == [f"{BLOCK}.BlockPublicPolicy"]


@both_sources
def test_protection_that_both_templates_omit_is_drift(source: str) -> None:
    earlier = {"BlockPublicPolicy": True}
    before, after = ({"IgnorePublicAcls": value} for value in (False, True))
    point = watch(source, "S3::AccessPoint", {BLOCK: before}, {BLOCK: before | earlier})
    point.deploy({BLOCK: after}, {BLOCK: after | {"BlockPublicPolicy": False}})
    assert point.scan() == point.scan() == [f"{BLOCK}.BlockPublicPolicy"]
    assert point.scan({BLOCK: after | earlier}) == []


@both_sources
@pytest.mark.parametrize(("live", "found"), [("private", []), ("public", ["AccessRules.GetObject"])])
def test_removed_declaration_explains_no_other_critical_value(
    source: str, live: str, found: list[str]
) -> None:
    kept = {"AllowPublicOverrides": False}
    declared = {"AccessRules": kept | {"GetObject": "private"}}
    bucket = watch(source, "Lightsail::Bucket", declared, declared)
    bucket.deploy({"AccessRules": kept}, {"AccessRules": kept | {"GetObject": live}})
    assert bucket.scan() == bucket.scan() == found


@both_sources
@pytest.mark.parametrize(
    ("declared", "before", "after", "found"),
    [
        (False, False, True, ["PubliclyAccessible"]),
        ("false", False, True, ["PubliclyAccessible"]),
        (False, False, False, []),
        (True, True, True, []),
        (True, True, False, []),
    ],
)
def test_default_that_aws_chooses_explains_no_critical_value(
    source: str, declared: bool | str, found: list[str], *, before: bool, after: bool
) -> None:
    name = "PubliclyAccessible"
    database = watch(source, "RDS::DBInstance", {name: declared}, {name: before})
    database.deploy({}, {name: after})
    assert database.scan() == database.scan() == found
    assert database.scan({name: before and after}) == []


@both_sources
def test_critical_value_that_the_new_template_declares_is_no_drift(source: str) -> None:
    declared = {"AccessRules": {"AllowPublicOverrides": False}}
    public = {"AccessRules": {"AllowPublicOverrides": False, "GetObject": "public"}}
    bucket = watch(
        source,
        "Lightsail::Bucket",
        declared,
        {"AccessRules": public["AccessRules"] | {"GetObject": "private"}},
    )
    bucket.deploy(public, public)
    assert bucket.scan() == []


def test_field_that_is_removed_from_one_list_element_has_proof() -> None:
    def describe(*fields: Any) -> dict[str, Any]:
        return {"ContainerDefinitions": [{"Name": "app", **fields[0]}, {"Name": "log", **fields[1]}]}

    on, off = {"ReadonlyRootFilesystem": True}, {"ReadonlyRootFilesystem": False}
    task = watch("cloudformation", "ECS::TaskDefinition", describe(on, on), describe(on | {"Cpu": 0}, on))
    task.deploy(describe({}, on), describe(off | {"Cpu": 0}, on))
    assert task.scan() == []
    assert task.snapshot
    assert [entry.reason for entry in task.snapshot.origins] == [
        f"{DeploySignal.IMPLIED_BY_TEMPLATE.description}."
    ]


class TestExplanations:
    PATH = "CacheBehaviorSettings.DefaultTTL"

    def describe(self, **settings: int) -> dict[str, Any]:
        return {"CacheBehaviorSettings": settings}

    @pytest.fixture
    def cache(self) -> WatchedResource:
        live = self.describe(MaximumTTL=600, DefaultTTL=60)
        cache = watch("cloudformation", "Lightsail::Distribution", self.describe(MaximumTTL=600), live)
        cache.deploy(self.describe(MaximumTTL=900), self.describe(MaximumTTL=900, DefaultTTL=90))
        assert cache.scan() == []
        return cache

    def test_adopted_value_is_not_called_equal(self, cache: WatchedResource) -> None:
        assert cache.explain()[self.PATH] == "adopted"

    def test_later_edit_is_drift_and_its_undo_is_adopted_again(self, cache: WatchedResource) -> None:
        adopted = cache.live
        assert cache.explain(self.describe(MaximumTTL=900, DefaultTTL=1))[self.PATH] == "drift"
        assert cache.explain(adopted)[self.PATH] == "adopted"

    def test_reason_ends_when_the_template_declares_the_value(self, cache: WatchedResource) -> None:
        cache.deploy(cache.live, cache.live)
        assert "adopted" not in cache.explain().values()

    def test_reason_for_an_edit_ends_with_its_finding(self) -> None:
        before, after = ({"AllowPublicOverrides": value} for value in (True, False))
        private, public = ({"GetObject": value} for value in ("private", "public"))
        bucket = watch(
            "cloudformation", "Lightsail::Bucket", {"AccessRules": before}, {"AccessRules": before | private}
        )
        bucket.deploy({"AccessRules": after}, {"AccessRules": after | public})
        counts = []
        for live in (public, private):
            bucket.scan({"AccessRules": after | live})
            assert bucket.snapshot
            counts.append(len(bucket.snapshot.origins))
        assert counts == [1, 0]


class TestUnknownValue:
    REFERENCE = "{{resolve:secretsmanager:key}}"

    @pytest.fixture
    def function(self) -> WatchedResource:
        declared = {"Environment": {"Variables": {"KEY": self.REFERENCE}}}
        function = WatchedResource("cdkd", make_record("Lambda::Function", declared), declared)
        assert function.scan({"Environment": {"Variables": {"KEY": "planted-one"}}}) == []
        return function

    @pytest.mark.parametrize("is_scanned", [True, False])
    @pytest.mark.parametrize(("version", "found"), [("v2", []), ("", ["Environment.Variables.KEY"])])
    def test_only_an_update_explains_an_unknown_value(
        self, function: WatchedResource, version: str, found: list[str], *, is_scanned: bool
    ) -> None:
        if is_scanned:
            assert function.scan() == []
        if version:
            provenance = {self.REFERENCE: Provenance(versions=(version,))}
            function.record = replace(function.record, provenance=provenance)
        function.deploy(function.record.properties, function.record.properties)
        assert function.scan({"Environment": {"Variables": {"KEY": "planted-two"}}}) == found
