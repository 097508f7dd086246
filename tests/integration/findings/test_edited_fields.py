"""A finding about an undeclared field of a list element, while deploys change the element's other fields."""

from typing import Any

import pytest

from tests.support.memory.fixtures import memory_environment  # noqa: F401
from tests.support.memory.single_resource import STACK, SingleResource
from tests.support.scan.captures import SOURCES, WatchedResource
from tests.support.scanners import make_record

TABLE = "AWS::DynamoDB::GlobalTable"


def build_replica(days: int = 0, *, insights: bool = False, **fields: Any) -> dict[str, Any]:
    backups: dict[str, Any] = {"PointInTimeRecoveryEnabled": True}
    if days:
        backups["RecoveryPeriodInDays"] = days
    return {
        "Region": "us-east-1",
        "ContributorInsightsSpecification": {"Enabled": insights},
        "PointInTimeRecoverySpecification": backups,
        **fields,
    }


def build_table(days: int = 0, **fields: Any) -> dict[str, Any]:
    return {"Replicas": [build_replica(days, **fields)]}


@pytest.mark.parametrize("source", SOURCES)
class TestComparison:
    @pytest.fixture
    def table(self, source: str) -> WatchedResource:
        table = WatchedResource(source, make_record("DynamoDB::GlobalTable", build_table()), build_table(35))
        assert not table.scan(build_table(35))
        assert table.scan(build_table(1))
        return table

    def test_edit_is_reported_after_each_deploy_until_it_is_undone(self, table: WatchedResource) -> None:
        for fields in ({"insights": True}, {"insights": True, "TableClass": "STANDARD"}, {}):
            table.deploy(build_table(**fields), build_table(1, **fields))
            for _ in range(2):
                assert table.scan(build_table(1, **fields))
                assert [item.expected for item in table.differences] == [[build_replica(35, **fields)]]

        assert not table.scan(build_table(35))

    @pytest.mark.parametrize(("declared", "live"), [(1, 1), (7, 7), (0, 35), (0, 14)])
    def test_deploy_that_declares_or_replaces_the_value_ends_it(
        self, table: WatchedResource, declared: int, live: int
    ) -> None:
        table.deploy(build_table(declared, insights=True), build_table(live, insights=True))

        assert not table.scan(build_table(live, insights=True))

    def test_new_element_with_the_same_value_is_no_edit(self, table: WatchedResource) -> None:
        added = build_replica(1, Region="eu-west-1")
        live = {"Replicas": [added, build_replica(1, insights=True)]}
        table.deploy({"Replicas": [build_replica(Region="eu-west-1"), build_replica(insights=True)]}, live)

        assert table.scan(live)
        assert not table.scan({"Replicas": [added, build_replica(35, insights=True)]})

    def test_deploy_that_declares_one_of_two_edits_leaves_the_other(self, table: WatchedResource) -> None:
        live = build_table(1, insights=True)
        assert table.scan(live)
        table.deploy(build_table(insights=True), live)

        assert table.scan(live)
        assert not table.scan(build_table(35, insights=True))

    def test_undo_of_a_declared_field_after_a_deploy_leaves_the_other(self, table: WatchedResource) -> None:
        assert table.scan(build_table(1, insights=True))
        live = build_table(1, insights=True, TableClass="STANDARD")
        table.deploy(build_table(TableClass="STANDARD"), live)

        assert table.scan(live)
        assert table.scan(build_table(1, TableClass="STANDARD"))
        assert not table.scan(build_table(35, TableClass="STANDARD"))

    def test_removed_field_stays_reported(self, table: WatchedResource) -> None:
        assert table.scan(build_table())
        table.deploy(build_table(insights=True), build_table(insights=True))

        assert table.scan(build_table(insights=True))

    def test_removed_field_ends_when_the_template_drops_it_too(self, source: str) -> None:
        record = make_record("DynamoDB::GlobalTable", build_table(DeletionProtectionEnabled=True))
        before = build_table(35, DeletionProtectionEnabled=True)
        table = WatchedResource(source, record, before)
        assert not table.scan(before)
        assert table.scan(build_table(35))

        table.deploy(build_table(insights=True), build_table(35, insights=True))

        assert not table.scan(build_table(35, insights=True))


class TestAlerts:
    @pytest.fixture
    def table(self, monkeypatch: pytest.MonkeyPatch) -> SingleResource:
        table = SingleResource(monkeypatch, TABLE, build_table())
        assert not table.scan(build_table(35))
        assert table.scan(build_table(1))
        table.account.deploy(STACK, It=(TABLE, "it", build_table(insights=True)))
        return table

    @pytest.mark.parametrize("loses_snapshot", [False, True])
    def test_deploy_neither_ends_nor_repeats_the_alert(
        self, table: SingleResource, loses_snapshot: bool
    ) -> None:
        objects = table.account.objects
        if loses_snapshot:
            for key in [key for key in objects if key.startswith("snapshots/")]:
                del objects[key]

        for _ in range(2):
            findings = table.scan(build_table(1, insights=True))
            assert table.account.response["summary"]["findingsBySeverity"]["high"] == 1
            assert loses_snapshot or not findings  # The notice about a lost snapshot lists the open ones.

    def test_second_edit_after_the_deploy_alerts(self, table: SingleResource) -> None:
        table.scan(build_table(1, insights=True))

        assert table.scan(build_table(2, insights=True))
        assert "35 -> 2" in table.email
