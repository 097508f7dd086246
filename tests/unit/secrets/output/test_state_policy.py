"""Which live values may be written to a state file."""

from __future__ import annotations

import json
from typing import Any

from driftwarden.core.model import ABSENT, Path, ResourceState
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.secrets.output.state_policy import check_state_write
from tests.support.secrets.builders import build_record
from tests.support.tables import table

REF = "{{resolve:ssm:a}}"
SECRET = "canary-value-9d1"


@table(
    "record, is_refused",
    {
        "plain": (build_record({"A": {"B": "a"}}), False),
        "mask": (build_record({"A": {"B": "***"}}), True),
        "reference above": (build_record({"A": f"a-{REF}"}), True),
        "observed reference": (build_record({}, {"A": REF}), True),
        "in a list": (build_record({"A": [{"C": REF}]}), True),
        "in JSON": (build_record({"A": json.dumps({"B": "***"})}), True),
        "elsewhere in JSON": (build_record({"A": json.dumps({"C": REF})}), False),
        "masked key": (build_record({"A": {"***": 1}}), True),
        "reference as a top-level key": (build_record({REF: 1}), True),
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
def test_secret_is_not_written(path: Path, current: Any, value: Any, is_refused: bool) -> None:
    redactor = Redactor()
    redactor.add(SECRET)
    assert bool(check_state_write(build_record({}), path, current, value, redactor)) is is_refused
