"""The rule file decides with the built-in rules which values of a resource in no stack are critical."""

import json

import pytest

from tests.support.memory.fixtures import memory_environment
from tests.support.memory.unmanaged import CreationFleet

__all__ = ["memory_environment"]


@pytest.mark.parametrize("level", ["critical", "high"])
def test_value_is_a_finding_if_an_entry_makes_it_critical(
    monkeypatch: pytest.MonkeyPatch, level: str
) -> None:
    fleet = CreationFleet(monkeypatch)
    rule = f'[[severity]]\npath = "AssumeRolePolicyDocument"\nlevel = "{level}"\nreason = "our policy"\n'
    fleet.account.objects["ignore.toml"] = rule.encode()
    fleet.run_hours(1)
    fleet.create_role("batch")

    alerts = json.dumps(fleet.run_hours())

    assert ("critical because: our policy" in alerts) == (level == "critical")
