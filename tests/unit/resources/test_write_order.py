"""The order in which a type's writes run."""

import pytest

from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.writes import Write

PUT, DELETE, UPDATE = Write("PutPolicy"), Write("DeletePolicy"), Write("Update")
PROPERTIES = {
    "Name": Prop(write=UPDATE),
    "Policy": Prop(write=PUT, remove=DELETE),
    "Size": Prop(write=UPDATE),
}


@pytest.mark.parametrize(
    ("listed", "expected"),
    [
        ((), (UPDATE, PUT, DELETE)),
        ((PUT, UPDATE), (PUT, DELETE, UPDATE)),
        ((PUT, UPDATE, DELETE), (PUT, UPDATE, DELETE)),
    ],
    ids=["order of the properties", "removal follows its write", "listed removal keeps its place"],
)
def test_writes_run_in_order(listed: tuple[Write, ...], expected: tuple[Write, ...]) -> None:
    assert ResourceType(name="AWS::Test::Thing", properties=PROPERTIES, writes=listed).writes == expected
