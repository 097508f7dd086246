"""The names of runs, and the references to a plan that people type."""

import re

import pytest

from driftwarden.gate.run_names import PlanReference, build_run_name

PLAN_ID = "0123456789abcdef" * 4


@pytest.mark.parametrize("number", [1, 1234])
@pytest.mark.parametrize(
    "stack", ["Shop", "Shop~Payments~Queue", "S" * 128, "Café v1.2", f"{PLAN_ID[::-1]}-7"]
)
def test_name_is_valid_and_refers_to_its_run(stack: str, number: int) -> None:
    name = build_run_name(stack, PLAN_ID, number)
    assert re.fullmatch(r"[0-9A-Za-z_-]{1,80}", name)
    assert name.startswith(stack[:3])
    reference = PlanReference.parse(name)
    assert (reference.prefix, reference.number) == (PLAN_ID[:32], number)
    assert reference.matches(stack, PLAN_ID, number)


def test_long_stack_name_fills_the_name() -> None:
    assert build_run_name("S" * 128, PLAN_ID, 1) == f"{'S' * 45}-{PLAN_ID[:32]}-1"


@pytest.mark.parametrize(
    ("text", "matches"),
    [
        (PLAN_ID, True),
        (PLAN_ID[:12], True),
        (PLAN_ID[:11], False),
        ("f" * 12, False),
        (f"Shop-{PLAN_ID[:32]}-2", True),
        (f"Shop-{PLAN_ID[:32]}-1", False),
        (f"{PLAN_ID}-2", False),
        (build_run_name("Staging", PLAN_ID, 2), False),
        (build_run_name("Shop", "f" * 64, 2), False),
    ],
)
def test_reference_matches_only_its_run(text: str, *, matches: bool) -> None:
    assert PlanReference.parse(text).matches("Shop", PLAN_ID, 2) is matches
