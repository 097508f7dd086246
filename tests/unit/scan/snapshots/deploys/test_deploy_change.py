"""Which undeclared values a deploy renews, and which earlier ones stay expected."""

from datetime import date
from typing import Any

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT
from driftwarden.core.stacks import StateOrigin
from driftwarden.scan.snapshots.deploys.deploy_change import DeployChange
from driftwarden.scan.snapshots.storage.document import DeploySnapshot
from driftwarden.scan.snapshots.values.redeclared import record_open_finding
from driftwarden.scan.snapshots.values.template_change import TemplateChange
from tests.support.scan.snapshots import BUCKET, FUNCTION, MONDAY, QUEUE, TIMEOUT, TUESDAY, Scan
from tests.support.scanners import make_record

TASK = "AWS::ECS::TaskDefinition"


def read(declared: Any, live: Any, kind: str = QUEUE, *, by_cdkd: bool = False, **fields: Any) -> Scan:
    record = make_record(kind, declared, live if by_cdkd else None, **fields)
    return Scan(record, live, origin=StateOrigin(etag=str([declared, live])))


def deploy(before: Scan, after: Scan, *edits: Difference, **stored: Any) -> DeploySnapshot:
    findings = [record_open_finding(item.path, item, before.encoder) for item in edits]
    old = before.describe_deployment().model_copy(update=stored)
    change = DeployChange(findings, old, after.describe_deployment(), after.encoder)
    return change.apply(after.result, after.scanner.context, after.origins)


def compare_templates(kind: str, old: Any, new: Any) -> TemplateChange:
    return TemplateChange(kind, *(read(values, {}, kind).describe_deployment() for values in (old, new)))


def set_variables(**values: str) -> dict[str, Any]:
    return {"Environment": {"Variables": values}}


def list_containers(**containers: Any) -> dict[str, Any]:
    return {"ContainerDefinitions": [{"Name": name, **fields} for name, fields in containers.items()]}


class TestTemplates:
    def test_only_changed_and_derived_properties_count(self) -> None:
        change = compare_templates(
            FUNCTION, {"Code": {"S3Key": "a"}, "Timeout": 1}, {"Code": {"S3Key": "b"}, "Timeout": 1}
        )
        assert (change.changed_properties, change.overwritten_properties) == (
            {"Code", "CodeSha256"},
            {"CodeSha256"},
        )
        assert compare_templates(FUNCTION, {"Timeout": 1}, {"Timeout": 2}).changed_properties == {"Timeout"}

    @pytest.mark.parametrize(
        ("name", "captured", "expected"), [("A", "new", "new"), ("B", "new", "old"), ("B", ABSENT, ABSENT)]
    )
    def test_map_entry_explains_only_itself(self, name: str, captured: Any, expected: Any) -> None:
        change = compare_templates(FUNCTION, set_variables(A="1"), set_variables(A="2"))
        assert change.restore_unchanged_parts(("Environment", "Variables", name), "old", captured) == expected

    def test_scalar_has_no_unchanged_parts(self) -> None:
        assert (
            compare_templates(QUEUE, {TIMEOUT: 1}, {TIMEOUT: 2}).restore_unchanged_parts((TIMEOUT,), 1, 2)
            == 2
        )

    def test_element_explains_only_itself(self) -> None:
        change = compare_templates(
            TASK, list_containers(a={"Cpu": 1}, b={}), list_containers(a={"Cpu": 2}, b={})
        )
        earlier, captured, expected = (
            list_containers(**containers)["ContainerDefinitions"]
            for containers in (
                {"a": {"Cpu": 1}, "b": {"Cpu": 1}},
                {"a": {"Cpu": 2}, "b": {"Cpu": 2}, "c": {}},
                {"a": {"Cpu": 2}, "b": {"Cpu": 1}, "c": {}},
            )
        )
        path = ("ContainerDefinitions",)
        assert change.restore_unchanged_parts(path, earlier, captured) == expected
        assert change.restore_unchanged_parts(path, earlier, [1, 2]) == [1, 2]
        assert change.restore_unchanged_parts(path, earlier, {"a": 1}) == {"a": 1}

    @pytest.mark.parametrize(
        ("kind", "old", "path", "before", "after", "is_implied"),
        [
            (QUEUE, {TIMEOUT: 45}, (TIMEOUT,), ABSENT, 30, True),
            (QUEUE, {TIMEOUT: 45}, (TIMEOUT,), ABSENT, 0, False),
            (QUEUE, {}, (TIMEOUT,), 45, 30, False),
            (QUEUE, {"A": True}, ("A",), ABSENT, False, True),
            (QUEUE, {"A": True}, ("A",), ABSENT, True, False),
            (QUEUE, {"A": True}, ("A",), True, ABSENT, True),
            (QUEUE, {"A": {"b": 1}}, ("A",), ABSENT, {"b": 1}, False),
            (QUEUE, {"A": [1]}, ("A",), [1], [1, False], True),
            (FUNCTION, {"TracingConfig": {}}, ("TracingConfig",), {"Mode": "Active"}, ABSENT, True),
        ],
    )
    def test_omission_implies_only_a_reset(
        self, kind: str, old: Any, path: Any, before: Any, after: Any, *, is_implied: bool
    ) -> None:
        assert (
            compare_templates(kind, old, {}).implies(Difference(path=path, expected=before, live=after), {})
            is is_implied
        )


@pytest.mark.parametrize("by_cdkd", [True, False])
class TestBothSources:
    @pytest.mark.parametrize(
        ("before", "after", "edits", "expected"),
        [
            (({"A": 1}, {"A": 1, "B": 1}), ({"A": 2}, {"A": 2, "B": 2}), [], {"B": 1}),
            (({"B": 1}, {"B": 1}), ({}, {"B": 2}), [], {"B": 2}),
            (({"B": 1}, {"B": 1}), ({}, {"B": 2}), [Difference(path=("B",), expected=1, live=2)], {}),
            (({"B": 1}, {"B": 1}), ({}, {"B": 3}), [Difference(path=("B",), expected=1, live=2)], {"B": 3}),
            (
                ({}, {"B": 1}),
                ({"A": 1}, {"A": 1, "B": 2}),
                [Difference(path=("B",), expected=0, live=2)],
                {"B": 1},
            ),
        ],
    )
    def test_only_the_changed_declaration_is_stored_again(
        self, before: Any, after: Any, edits: Any, expected: Any, *, by_cdkd: bool
    ) -> None:
        deployed = deploy(read(*before, by_cdkd=by_cdkd), read(*after, by_cdkd=by_cdkd), *edits)
        is_absorbed = by_cdkd and expected.get("B") != after[1]["B"]
        assert (deployed.undeclared_values, deployed.absorbed_paths) == (
            expected,
            (("B",),) * is_absorbed,
        )

    def test_open_finding_in_a_changed_object_is_kept(self, *, by_cdkd: bool) -> None:
        name, kind = "CacheBehaviorSettings", "AWS::Lightsail::Distribution"
        before, after = (
            read({name: {"MaximumTTL": n}}, {name: {"MaximumTTL": n, "DefaultTTL": n}}, kind, by_cdkd=by_cdkd)
            for n in (1, 3)
        )
        edit = Difference(path=(name, "DefaultTTL"), expected=1, live=2)
        assert deploy(before, after).undeclared_values == {name: {"DefaultTTL": 3}}
        assert deploy(before, after, edit).undeclared_values == {name: {"DefaultTTL": 1}}

    def test_masked_value_is_stored_again(self, *, by_cdkd: bool) -> None:
        before, after = (read({}, {"B": value}, by_cdkd=by_cdkd) for value in (1, 2))
        assert deploy(before, after, undeclared_values={"B": "***"}).undeclared_values == {"B": 2}


class TestCdkd:
    def test_other_format_of_the_same_value_is_no_edit(self) -> None:
        before, after = (read({}, {TIMEOUT: value}, by_cdkd=True) for value in (45, "45"))
        assert deploy(before, after).absorbed_paths == ()

    @pytest.mark.parametrize(("was_captured", "absorbed"), [(True, (("DeduplicationScope",),)), (False, ())])
    def test_declared_value_that_the_new_capture_lacks_was_removed(
        self, absorbed: Any, *, was_captured: bool
    ) -> None:
        before = read(
            {"DeduplicationScope": "a", "B": 1}, {"DeduplicationScope": "a", "B": 1}, by_cdkd=was_captured
        )
        assert (
            deploy(before, read({"DeduplicationScope": "a", "B": 1}, {"B": 1}, by_cdkd=True)).absorbed_paths
            == absorbed
        )

    @pytest.mark.parametrize(
        ("declared", "earlier", "edits", "is_absorbed"),
        [({}, {"A": 1}, [], True), ({}, {}, [], False), ({}, {}, [Difference(path=("A",), live=3)], True)],
    )
    def test_first_capture_of_cdkd_is_compared_only_where_both_have_a_value(
        self, declared: Any, earlier: Any, edits: Any, *, is_absorbed: bool
    ) -> None:
        deployed = deploy(read(declared, earlier), read(declared, {"A": 2}, by_cdkd=True), *edits)
        assert bool(deployed.absorbed_paths) is is_absorbed

    def test_property_that_the_scanner_reads_in_another_form_is_not_compared(self) -> None:
        before, after = (
            {"LifecycleConfiguration": {"Rules": [{"Id": "a", "Status": value}]}}
            for value in ("Enabled", "Disabled")
        )
        assert deploy(read({}, before, BUCKET), read({}, after, BUCKET, by_cdkd=True)).absorbed_paths == ()


@pytest.mark.parametrize(
    ("declared", "deployed_at", "is_renewed"),
    [({}, MONDAY, False), ({"A": 1}, MONDAY, True), ({}, TUESDAY, True)],
)
def test_date_of_the_schemas_moves_only_with_an_update(
    declared: Any, deployed_at: Any, *, is_renewed: bool
) -> None:
    after = read(declared, declared, deployed_at=deployed_at)
    deployed = deploy(read({}, {}, deployed_at=MONDAY), after, schema_date=date.min)
    assert (deployed.schema_date != date.min) is is_renewed


@pytest.mark.parametrize(
    ("earlier", "captured", "is_reported", "expected"),
    [
        (["a", "b"], ["a"], False, ["a"]),
        (["a", "b"], ["a"], True, ["a", "b"]),
        (["a"], ["a", "b"], False, ["a"]),
        ([], ["a"], False, []),
    ],
)
def test_only_the_removal_of_an_attached_value_is_trusted(
    earlier: Any, captured: Any, expected: Any, *, is_reported: bool
) -> None:
    kind = "AWS::ElasticLoadBalancing::LoadBalancer"
    before, after = (read({}, {"Instances": value}, kind, by_cdkd=True) for value in (earlier, captured))
    edits = [Difference(path=("Instances",), live=[])] * is_reported
    assert deploy(before, after, *edits).undeclared_values == {"Instances": expected}
