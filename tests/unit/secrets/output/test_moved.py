"""An entry is masked if a missing secret may have moved there."""

from typing import Any

from driftwarden.core.model import Properties
from driftwarden.secrets.by_path.mask import apply_mask
from driftwarden.secrets.output.moved import mask_moved_secrets
from driftwarden.secrets.resolve.baseline import resolve_baseline
from tests.support.scanners import make_record
from tests.support.secrets.builders import FakeResolver, build_state
from tests.support.tables import table

MOVED = "12345"


def pairs(**values: Any) -> list[Any]:
    return [{"Name": name, "Value": value} for name, value in values.items()]


def variables(value: Any) -> Properties:
    return {"Environment": {"Variables": value}}


@table(
    "recorded, live, is_masked",
    {
        "no secret": ({"A": "a"}, {"B": MOVED}, False),
        "renamed": ({"A": "***"}, {"B": MOVED}, True),
        "still in place": ({"A": "***"}, {"A": "a", "B": MOVED}, False),
        "map became a text": ({"A": "***"}, MOVED, True),
        "list became a number": (pairs(A="***"), 12345, True),
        "moved to a recorded element": (pairs(A="***", B="b"), pairs(B=MOVED), True),
        "recorded element is unchanged": (pairs(A="***", B=MOVED), pairs(B=MOVED), False),
        "element is still in place": (pairs(A="***", B="b"), pairs(A="a", B=MOVED), False),
        "text among the elements": (pairs(A="***"), [MOVED], True),
        "object among secret texts": (["***"], [{"A": MOVED}], True),
        "renamed inside an element": (pairs(A={"X": "***"}), pairs(A={"Y": MOVED}), True),
        "another element has the same fields": (
            pairs(A={"X": "***"}, B={}),
            pairs(A={"Y": MOVED}, B={"X": "a"}),
            True,
        ),
        "renamed beside a similar new element": (
            pairs(A={"X": "***"}),
            pairs(B={"Y": MOVED}, C={"X": "a"}),
            True,
        ),
        "element and field renamed": (pairs(A={"X": "***"}), pairs(B={"Y": MOVED}), True),
        "unnamed, beside an unchanged element": (
            [{"X": "***"}, {"X": "a"}],
            [{"X": "a"}, {"Y": MOVED}],
            True,
        ),
    },
)
def test_entry_beside_a_secret(recorded: Any, live: Any, is_masked: bool) -> None:
    assert (MOVED not in show(variables(recorded), variables(live))) is is_masked


@table(
    "recorded, live",
    {
        "AWS omits a field of the schema": ({"Description": "***"}, {"Handler": MOVED, "Unknown": MOVED}),
        "a field of the schema changed": ({"Unknown": "***"}, {"Handler": MOVED}),
    },
)
def test_secret_does_not_move_to_or_from_a_field_of_the_schema(
    recorded: Properties, live: Properties
) -> None:
    assert show(recorded, live) == str(live)


def show(recorded: Properties, live: Properties) -> str:
    record = make_record("Lambda::Function", recorded)
    baseline = resolve_baseline(record, build_state(record), FakeResolver({}))
    return str(apply_mask(live, mask_moved_secrets(baseline, record.resource_type, live).mask))


@table(
    "recorded, live",
    {
        "emptied list": ({"Tags": pairs(A="***")}, {"Tags": []}),
        "returned under an alias": ({"DefinitionString": {"A": "***"}}, {"Definition": {"A": "a"}}),
    },
)
def test_mask_stays_as_it_is(recorded: Properties, live: Properties) -> None:
    record = make_record("StepFunctions::StateMachine", recorded)
    baseline = resolve_baseline(record, build_state(record), FakeResolver({}))
    assert mask_moved_secrets(baseline, record.resource_type, live).mask == baseline.mask
