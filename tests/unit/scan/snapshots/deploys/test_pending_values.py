"""A deploy that AWS is still applying is no drift, and hides no edit."""

from dataclasses import replace
from typing import Any

import pytest

from driftwarden.core.model import UnknownValue
from driftwarden.core.unknown_values import format_unknown
from tests.support.scan.captures import SOURCES, WatchedResource
from tests.support.scanners import make_record

both_sources = pytest.mark.parametrize("source", SOURCES)

CLASS = "DBInstanceClass"
SMALL, MEDIUM, LARGE = ({CLASS: f"db.t3.{size}"} for size in ("small", "medium", "large"))
OLD_ENGINE, NEW_ENGINE = ({"EngineVersion": version} for version in ("15.4", "16.1"))
OLD_GROUP, NEW_GROUP = ({"DBParameterGroupName": f"default.postgres{major}"} for major in (15, 16))
PRIVATE, PUBLIC = ({"PubliclyAccessible": value} for value in (False, True))


def create(source: str, declared: Any, live: Any = None, **fields: Any) -> WatchedResource:
    database = WatchedResource(source, make_record("RDS::DBInstance", declared, **fields), live or declared)
    database.saves_snapshots = True
    return database


def watch(source: str, declared: Any, live: Any = None, **fields: Any) -> WatchedResource:
    database = create(source, declared, live, **fields)
    assert database.scan() == []
    return database


def schedule(database: WatchedResource, declared: Any, pending: Any) -> None:
    """Deploy a template whose changes AWS applies later."""
    database.deploy(declared, database.live)
    database.pending_values = pending


def apply(database: WatchedResource, live: Any) -> list[str]:
    database.pending_values = {}
    return database.scan(live)


@both_sources
class TestPendingValues:
    def test_deployed_value_is_no_drift_before_or_after_it_is_applied(self, source: str) -> None:
        database = watch(source, SMALL)
        schedule(database, LARGE, LARGE)
        assert database.scan() == database.scan() == []
        assert database.explain()[CLASS] == "explained"
        assert apply(database, LARGE) == []

    def test_first_scan_accepts_the_pending_value(self, source: str) -> None:
        database = create(source, LARGE, SMALL)
        database.pending_values = LARGE
        assert database.scan() == []

    @pytest.mark.parametrize("pending", [MEDIUM, {}, {"MultiAZ": True}])
    def test_other_pending_value_explains_nothing(self, source: str, pending: Any) -> None:
        database = watch(source, SMALL)
        schedule(database, LARGE, pending)
        assert database.scan() == [CLASS]

    def test_edit_of_another_property_is_reported(self, source: str) -> None:
        database = watch(source, SMALL | PRIVATE)
        schedule(database, LARGE | PRIVATE, LARGE)
        assert database.scan(SMALL | PUBLIC) == ["PubliclyAccessible"]

    @pytest.mark.parametrize("is_reported", [True, False])
    def test_edit_is_reported_until_its_pending_reversal_is_applied(
        self, source: str, is_reported: bool
    ) -> None:
        database = watch(source, SMALL)
        if is_reported:
            assert database.scan(LARGE) == [CLASS]
        database.pending_values = SMALL
        assert database.scan(LARGE) == database.scan() == [CLASS]
        assert apply(database, SMALL) == []

    def test_edit_while_a_deploy_is_pending_is_reported(self, source: str) -> None:
        database = watch(source, SMALL)
        schedule(database, LARGE, LARGE)
        assert database.scan() == []
        assert database.scan(MEDIUM) == [CLASS]

    def test_earlier_deploy_explains_the_live_value(self, source: str) -> None:
        database = watch(source, SMALL)
        database.deploy(MEDIUM, MEDIUM)
        schedule(database, LARGE, LARGE)
        assert database.scan() == database.scan() == []

    def test_only_an_earlier_scan_explains_a_critical_value(self, source: str) -> None:
        deployed = watch(source, PUBLIC)
        schedule(deployed, PRIVATE, PRIVATE)
        assert deployed.scan() == []

        edited = watch(source, SMALL, SMALL | PRIVATE)
        schedule(edited, SMALL | PRIVATE, PRIVATE)
        assert edited.scan(SMALL | PUBLIC) == ["PubliclyAccessible"]


@both_sources
class TestAppliedValues:
    def test_derived_value_changes_once_with_its_source(self, source: str) -> None:
        database = watch(source, OLD_ENGINE, OLD_ENGINE | OLD_GROUP)
        schedule(database, NEW_ENGINE, NEW_ENGINE)
        assert database.scan() == database.scan() == []
        assert apply(database, NEW_ENGINE | NEW_GROUP) == database.scan() == []
        assert database.scan(NEW_ENGINE | OLD_GROUP) == ["DBParameterGroupName"]

    def test_edit_of_a_derived_value_stays_open(self, source: str) -> None:
        edited = {"DBParameterGroupName": "edited"}
        database = watch(source, OLD_ENGINE, OLD_ENGINE | OLD_GROUP)
        schedule(database, NEW_ENGINE, NEW_ENGINE)
        assert database.scan() == []
        assert database.scan(OLD_ENGINE | edited) == ["DBParameterGroupName"]
        assert apply(database, NEW_ENGINE | edited) == ["DBParameterGroupName"]

    @pytest.mark.parametrize(("applied", "paths"), [("gp2", []), ("io1", ["StorageType"])])
    def test_removed_property_gets_its_pending_value(
        self, source: str, applied: str, paths: list[str]
    ) -> None:
        database = watch(source, SMALL | {"StorageType": "gp3"})
        schedule(database, SMALL, {"StorageType": "gp2"})
        assert database.scan() == database.scan() == []
        assert apply(database, SMALL | {"StorageType": applied}) == paths

    def test_scheduled_edit_is_reported_when_it_is_applied(self, source: str) -> None:
        database = watch(source, SMALL, SMALL | {"StorageType": "gp3"})
        schedule(database, LARGE, LARGE | {"StorageType": "io1"})
        assert database.scan() == []
        assert apply(database, LARGE | {"StorageType": "io1"}) == ["StorageType"]

    def test_critical_value_is_reported_when_it_is_applied(self, source: str) -> None:
        database = create(source, SMALL, SMALL | PRIVATE)
        database.pending_values = PUBLIC
        assert database.scan() == []
        assert apply(database, SMALL | PUBLIC) == ["PubliclyAccessible"]


@pytest.mark.parametrize(("is_deployed", "paths"), [(True, []), (False, [CLASS])])
def test_unknown_value_follows_only_a_deploy(is_deployed: bool, paths: list[str]) -> None:
    declared = {CLASS: format_unknown("Lookup.Class")}
    unknown = (UnknownValue(path=(CLASS,), reason="a custom resource returns it"),)
    database = watch("cloudformation", declared, SMALL, unknown_values=unknown)
    if is_deployed:
        database.deploy(declared, SMALL)
    database.pending_values = LARGE
    assert database.scan() == []
    assert apply(database, LARGE) == paths


class TestExpressMode:
    @pytest.mark.parametrize(
        ("is_express", "is_changing", "live", "pending", "paths"),
        [
            (True, True, SMALL, {}, []),
            (True, False, SMALL, {}, [CLASS]),
            (False, True, SMALL, {}, [CLASS]),
            (True, True, MEDIUM, {}, [CLASS]),
            (True, True, SMALL, MEDIUM, [CLASS]),
        ],
    )
    def test_previous_value_is_accepted_while_the_resource_changes(
        self, is_express: bool, is_changing: bool, live: Any, pending: Any, paths: list[str]
    ) -> None:
        database = watch("cloudformation", SMALL)
        schedule(database, LARGE, pending)
        database.is_stabilizing = is_express
        database.is_changing = is_changing
        assert database.scan(live) == database.scan() == paths
        assert all(item.suppression and item.suppression.recheck_at for item in database.suppressed)

    @pytest.mark.parametrize(("live", "paths"), [(MEDIUM, []), ({CLASS: "db.t3.micro"}, [CLASS])])
    def test_accepted_value_is_no_drift_while_aws_replaces_it(self, live: Any, paths: list[str]) -> None:
        database = watch("cloudformation", SMALL)
        database.scan(MEDIUM)
        database.accept()
        assert database.scan() == []

        schedule(database, LARGE, {})
        database.acceptances = (replace(database.acceptances[0], is_redeclared=True),)
        database.is_stabilizing = database.is_changing = True
        assert database.scan(live) == database.scan() == paths
        # The acceptance has ended, so it does not cover a return to its value.
        assert database.scan(LARGE) == []
        assert database.scan(MEDIUM) == [CLASS]

    def test_return_to_the_old_value_is_an_edit_once_the_new_value_was_seen(self) -> None:
        database = watch("cloudformation", SMALL)
        schedule(database, LARGE, {})
        database.is_stabilizing = database.is_changing = True
        assert database.scan(LARGE) == []
        assert database.scan(SMALL) == [CLASS]

    def test_new_resource_is_stored_once_it_is_ready(self) -> None:
        database = create("cloudformation", LARGE, SMALL | OLD_GROUP)
        database.is_stabilizing = database.is_changing = True
        assert database.scan() == []
        database.is_changing = False
        assert database.scan(LARGE | NEW_GROUP) == []
        assert database.scan(LARGE | OLD_GROUP) == ["DBParameterGroupName"]

    def test_critical_value_of_a_new_resource_is_reported(self) -> None:
        database = create("cloudformation", PRIVATE, PUBLIC)
        database.is_stabilizing = database.is_changing = True
        assert database.scan() == ["PubliclyAccessible"]
