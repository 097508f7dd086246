"""How dependencies combine with a revert and with each other, for a type that declares only these."""

from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

import pytest

from driftwarden.core.model import ABSENT, UNKNOWN
from driftwarden.remediation.write import dependents
from driftwarden.remediation.write.dependents import CompleteUpdate
from driftwarden.remediation.write.desired import DesiredProperties
from driftwarden.resources.spec.dependencies import Dependency, follows
from tests.support.reverts.alarms import plan_alarm

Complete = Callable[..., CompleteUpdate]


def depend(path: str, on: str = "Mode", **options: Any) -> Dependency:
    """Declare a field that conflicts with any value of `on` other than "edited"."""
    return Dependency(
        (path,), on=(on,), when=lambda values: values.get(on) != "edited", reason="r", evidence="e", **options
    )


@pytest.fixture
def complete(monkeypatch: pytest.MonkeyPatch) -> Complete:
    """Return a function that reverts `Mode` and the `reverted` properties, under the given dependencies."""

    def run(live: dict[str, Any], *rules: Dependency, **reverted: Any) -> CompleteUpdate:
        monkeypatch.setattr(dependents, "get_declaration", lambda _: SimpleNamespace(dependencies=rules))
        live, reverted = {"Mode": "edited", **live}, {"Mode": "declared", **reverted}
        desired = DesiredProperties(values=live | reverted, drifted=frozenset(reverted))
        return dependents.add_dependents("Any", desired, live)

    return run


def test_dependent_value_is_written_with_the_revert(complete: Complete) -> None:
    update = complete({"Limits": {"Size": 9, "Count": 2}}, depend("Limits.Size", value=1))
    assert update.desired.values == {"Mode": "declared", "Limits": {"Size": 1, "Count": 2}}
    assert (update.desired.drifted, update.omitted) == (frozenset({"Mode", "Limits"}), frozenset())
    (dependent,) = update.dependents
    assert (dependent.live, dependent.value, dependent.causes) == (9, 1, (("Mode",),))


@pytest.mark.parametrize("value", [1, ABSENT, UNKNOWN], ids=["set", "removed", "chosen by AWS"])
def test_dependency_does_not_overwrite_a_planned_value(complete: Complete, value: Any) -> None:
    update = complete({"Size": 9}, depend("Size", value=value), Size=5)
    assert update.expected == update.desired.values == {"Mode": "declared", "Size": 5}
    assert (update.dependents, update.omitted) == ([], frozenset())


def test_field_that_the_revert_empties_is_left_out_of_the_request(complete: Complete) -> None:
    update = complete({"Key": "alias/own"}, depend("Key"), Key="")
    assert (update.dependents, update.omitted) == ([], frozenset({"Key"}))


def test_removed_and_automatic_fields_are_left_out_of_the_request(complete: Complete) -> None:
    rules = depend("Limits.Size"), depend("Count", value=1, is_automatic=True)
    assert complete({"Limits": {"Size": 9}, "Count": 2}, *rules).omitted == {"Limits.Size", "Count"}


def test_first_dependency_of_a_field_wins(complete: Complete) -> None:
    update = complete({"Size": 9}, depend("Size", value=UNKNOWN), depend("Size", value=1))
    assert [dependent.value for dependent in update.dependents] == [UNKNOWN]
    assert update.desired.values["Size"] == 9


def test_indirect_change_is_shown_with_the_revert_that_causes_it(complete: Complete) -> None:
    live = {"Tier": "edited", "Size": 9, "Other": 1}
    update = complete(live, depend("Tier", value="low"), depend("Size", on="Tier"), Other=2)
    assert [dependent.path for dependent in update.list_caused_by(("Mode",))] == [("Tier",), ("Size",)]
    assert update.list_caused_by(("Other",)) == []


def test_dependent_change_must_be_shown_by_a_selected_item(complete: Complete) -> None:
    selected = plan_alarm().changes
    assert complete({"DatapointsToAlarm": 3}, depend("DatapointsToAlarm")).find_plan_mismatch(selected) == ""
    assert "would also change Size," in complete({"Size": 3}, depend("Size")).find_plan_mismatch(selected)


@pytest.mark.parametrize(("field", "count"), [("Mode", 1), ("Name", 0)])
def test_only_a_change_of_the_named_field_is_a_cause(complete: Complete, field: str, count: int) -> None:
    live = {"Mode": "edited", "Name": "edited"}
    rule = follows("Settings.Mode", paths=("Size",), evidence="e")
    update = complete({"Settings": live, "Size": 9}, rule, Settings=live | {field: "declared"})
    assert [dependent.causes for dependent in update.dependents] == [(("Settings", "Mode"),)] * count
