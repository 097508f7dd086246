"""Which live values may be written to a state file."""

import json
from typing import Any

from driftwarden.core.model import ABSENT, PropertyPath, ResourceState
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.secrets.output.state_policy import check_state_write
from tests.support.scanners import make_record
from tests.support.tables import table

REF = "{{resolve:ssm:a}}"
SECRET = "canary-value-9d1"


@table(
    "record, is_refused",
    {
        "plain": (make_record("Test::Thing", {"A": {"B": "a"}}), False),
        "mask": (make_record("Test::Thing", {"A": {"B": "***"}}), True),
        "reference above": (make_record("Test::Thing", {"A": f"a-{REF}"}), True),
        "observed reference": (make_record("Test::Thing", {}, {"A": REF}), True),
        "in a list": (make_record("Test::Thing", {"A": [{"C": REF}]}), True),
        "in JSON": (make_record("Test::Thing", {"A": json.dumps({"B": "***"})}), True),
        "elsewhere in JSON": (make_record("Test::Thing", {"A": json.dumps({"C": REF})}), False),
        "masked key": (make_record("Test::Thing", {"A": {"***": 1}}), True),
        "reference as a top-level key": (make_record("Test::Thing", {REF: 1}), True),
    },
)
def test_secret_path_is_not_overwritten(record: ResourceState, is_refused: bool) -> None:
    assert bool(check_state_write(record, ("A", "B"), "old", "new", Redactor())) is is_refused


@table(
    "path, current, value, is_refused",
    {
        "removal": (("Password",), "a", ABSENT, False),
        "secret in the path": (("Tags", SECRET), ABSENT, "a", True),
        "new mask": (("A",), "a", "a ***", True),
        "recorded asterisks": (("A",), "a ***", "a ***", False),
        "credential": (("Password",), "a", "b", True),
        "known secret": (("A",), "a", SECRET, True),
    },
)
def test_secret_is_not_written(path: PropertyPath, current: Any, value: Any, is_refused: bool) -> None:
    redactor = Redactor()
    redactor.add(SECRET)
    assert bool(check_state_write(make_record("Test::Thing"), path, current, value, redactor)) is is_refused
