"""A physical id is masked if it was built from a secret."""

import pytest

from driftwarden.core.model import Properties
from driftwarden.secrets.output.physical_ids import mask_physical_id
from tests.support.scanners import make_record
from tests.support.tables import table

REF = "{{resolve:secretsmanager:name}}"


@table(
    "kind, properties, physical_id, is_masked",
    {
        "reference in the name": ("SQS::Queue", {"QueueName": f"a-{REF}"}, "a", True),
        "mask in the name": ("SQS::Queue", {"QueueName": "***"}, "a", True),
        "secret elsewhere": ("SQS::Queue", {"QueueName": "a", "DelaySeconds": REF}, "a", False),
        "name in a wrapper": ("Glue::Database", {"DatabaseInput": {"Name": REF}}, "a", True),
        "create-only path": ("IAM::Role", {"Path": REF}, "a", True),
        "other create-only value": ("SQS::Queue", {"FifoQueue": REF}, "a", False),
        "the same in a composite id": ("SQS::Queue", {"FifoQueue": REF}, "a|b", True),
        "unknown type": ("Test::Thing", {"A": REF}, "a", True),
    },
)
def test_own_name(kind: str, properties: Properties, physical_id: str, is_masked: bool) -> None:
    record = make_record(kind, properties, physical_id=physical_id)
    assert (mask_physical_id(record, {}) == "***") is is_masked


@pytest.mark.parametrize(("parent_id", "shown"), [("blue", "***"), ("red", "blue/child"), ("", "blue/child")])
def test_secret_name_of_a_dependency(parent_id: str, shown: str) -> None:
    child = make_record("Test::Thing", physical_id="blue/child", dependencies=("Parent", "Missing"))
    assert (
        mask_physical_id(child, {"Parent": make_record("Test::Thing", {"Name": REF}, physical_id=parent_id)})
        == shown
    )
