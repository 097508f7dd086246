"""Reverting a resource that another stack declares too."""

from driftwarden.core.model import ForeignResource, OtherStacks
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.remediation.safeguards.shared_resources import find_conflicts, list_conflict_warnings
from driftwarden.remediation.write.desired import DesiredProperties
from tests.support.scanners import make_record
from tests.support.tables import table


@table(
    "other_value, is_refused, is_warned",
    {
        "the same value": (1, False, False),
        "the live value": (9, True, True),
        "a third value": (5, False, True),
    },
)
def test_other_stack_declares(other_value: int, is_refused: bool, is_warned: bool) -> None:
    record = make_record("SQS::Queue", {"DelaySeconds": 1})
    other = ForeignResource(
        logical_id="Same",
        resource_type=record.resource_type,
        physical_id=record.physical_id,
        properties={"DelaySeconds": other_value},
        stack=StackRef("Other", "eu-west-1", SourceKind.CDKD),
    )
    others = OtherStacks()
    others.find_by_type = lambda *_: iter([other])
    context = ComparisonContext(
        region="eu-west-1",
        account_id="111122223333",
        siblings={},
        other_stacks=others,
    )
    desired = DesiredProperties(values={"DelaySeconds": 1}, drifted=frozenset({"DelaySeconds"}))
    assert bool(find_conflicts(record, desired, {"DelaySeconds": 9}, context)) is is_refused
    assert bool(list_conflict_warnings(record, desired, context)) is is_warned
