"""A deployed scanner pays a pin's slow hash only once, and its memory of that gives a viewer nothing."""

import hashlib
import json
import re
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.core.rules.value_pins import pin_text
from driftwarden.findings.model.history import FindingHistory
from tests.support.memory import commands
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.single_resource import STACK, SingleResource

__all__ = ["memory_environment"]

SALT = "0123456789abcdef"


def parameter(value: str) -> dict[str, Any]:
    return {"Name": "it", "Type": "String", "Value": value}


def compute_digest(text: str) -> str:
    return hashlib.scrypt(text.encode(), salt=SALT.encode(), n=2**14, r=8, p=1, dklen=16).hex()


@pytest.fixture
def stack(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> SingleResource:
    """A stack with a rule that pins the value `Plum new`."""
    resource = SingleResource(monkeypatch, "AWS::SSM::Parameter", parameter("Plum old"))
    resource.scan(parameter("Plum old"))
    pin = f"scrypt:{SALT}:{compute_digest('Plum new')}"
    rules = tmp_path / "rules.toml"
    rules.write_text(f"[[ignore]]\nlogical_id = 'It'\npath = 'Value'\nvalue = '{pin}'\nreason = 'agreed'\n")
    assert commands.run("rules", "store", str(rules)).status == 0
    return resource


def scan(stack: SingleResource, value: str, **event: Any) -> tuple[int, int]:
    """Scan as a new process would, and return the numbers of slow hashes and of open findings."""
    pin_text.cache_clear()
    stack.live = parameter(value)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(hashlib, "scrypt", scrypt := Mock(wraps=hashlib.scrypt))
        stack.account.scan(STACK, undeclared="drift", **event)
    return scrypt.call_count, len(FindingHistory.model_validate(load_history(stack)).open_findings)


def find_history_key(stack: SingleResource) -> str:
    (key,) = (key for key in stack.account.objects if key.startswith("findings/"))
    return key


def load_history(stack: SingleResource) -> Any:
    return json.loads(stack.account.objects[find_history_key(stack)])


def test_only_a_new_value_is_hashed_slowly(stack: SingleResource) -> None:
    values = ["Plum new", "Plum new", "Plum third", "Plum third", "Plum new"]
    assert [scan(stack, value) for value in values] == [(1, 0), (0, 0), (1, 1), (0, 1), (1, 0)]


def test_only_a_full_scan_forgets_a_value(stack: SingleResource) -> None:
    scan(stack, "Plum new")
    scan(stack, "Plum third", services=["ssm.amazonaws.com"])
    assert len(load_history(stack)["pins"]) == 2
    scan(stack, "Plum old")
    assert not load_history(stack).get("pins")


def test_viewer_cannot_test_a_guess_against_the_memory(stack: SingleResource) -> None:
    scan(stack, "Plum third")
    earlier = load_history(stack)["pins"]
    stored = b"".join(body for key, body in stack.account.objects.items() if not key.startswith("values/"))
    assert not re.search(f"Plum|{compute_digest('Plum third')}", stored.decode())

    del stack.account.objects["values/key"]
    assert scan(stack, "Plum third") == (1, 1)
    later = load_history(stack)["pins"]
    assert len(later) == len(earlier) == 1
    assert {*earlier, *earlier.values()}.isdisjoint({*later, *later.values()})


def test_match_cannot_be_copied_to_another_value(stack: SingleResource) -> None:
    scan(stack, "Plum new")
    (match,) = load_history(stack)["pins"].values()
    scan(stack, "Plum third")
    history = load_history(stack)
    history["pins"] = dict.fromkeys(history["pins"], match)
    stack.account.objects[find_history_key(stack)] = json.dumps(history).encode()
    assert scan(stack, "Plum third") == (0, 1)


def test_rule_still_applies_without_a_usable_key(stack: SingleResource) -> None:
    stack.account.objects["values/key"] = b"short"
    assert [scan(stack, "Plum new") for _ in range(2)] == [(1, 0)] * 2
    assert not load_history(stack).get("pins")


def test_scan_without_a_pinned_value_does_not_read_the_key(monkeypatch: pytest.MonkeyPatch) -> None:
    # The stack's page reads it later, to sign its inputs.
    monkeypatch.setattr(
        "scan_stack.storage.update_page", lambda context, comparison, history, report: history
    )
    queue = SingleResource(monkeypatch, "AWS::SQS::Queue", {"DelaySeconds": 5})
    queue.scan({"DelaySeconds": 6})
    assert queue.account.reads
    assert "values/key" not in queue.account.reads
