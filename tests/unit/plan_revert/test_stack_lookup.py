"""One row for each condition that finds the stack of a revert request."""

from typing import Any

import pytest

from driftwarden.core.errors import GateError, UsageError
from driftwarden.core.finding_ids import compute_finding_id
from driftwarden.core.stacks import SourceKind, StackId
from plan_revert.stack_lookup import find_stack_by_findings, find_stack_by_name, suggest_known_stacks
from runtime.gate_events import RevertRequest
from tests.support.gate.environment import FLEET, MEMBER, load_environment, name_stack
from tests.support.tables import table

SHOP = name_stack("Shop")
REMOTE = name_stack("Shop", account=MEMBER)
CDKD = name_stack("Shop", source=SourceKind.CDKD)
LISTED = f"us-east-1/{SHOP.qualified_name}"
NO_REVERTS = {"all": {**FLEET["all"], "revert": False}}


def find(tables: Any, scanned: Any, **fields: Any) -> StackId:
    request = RevertRequest.model_validate(
        {"stack": "Shop", "region": "us-east-1", "reason": "undo", **fields}
    )
    return find_stack_by_name(load_environment(tables, scanned), request)


@table(
    "tables, scanned, fields, stack",
    {
        "listed": ({f"{MEMBER}/{LISTED}": {}}, [], {}, REMOTE),
        "listed before scanned": (FLEET | {LISTED: {}}, [REMOTE], {}, SHOP),
        "listed without reverts": (FLEET | {LISTED: {"revert": False}}, [REMOTE], {}, REMOTE),
        "listed in the named account": (
            {LISTED: {}, f"{MEMBER}/{LISTED}": {}},
            [],
            {"account": MEMBER},
            REMOTE,
        ),
        "listed with the named source": ({LISTED: {}, "us-east-1/Shop": {}}, [], {"source": "cdkd"}, CDKD),
        "scanned": (FLEET, [REMOTE, name_stack("Other")], {}, REMOTE),
        "scanned with the named source": (FLEET, [REMOTE], {"source": "cloudformation"}, REMOTE),
        "scanned in the named account": (FLEET, [CDKD, REMOTE], {"account": CDKD.account}, CDKD),
        "scanned by a fleet without reverts": (NO_REVERTS, [REMOTE], {}, CDKD),
        "not scanned yet": (FLEET, [], {}, SHOP),
        "not scanned yet in the named account": (FLEET, [], {"account": MEMBER}, REMOTE),
        "not selected": ({"all": {"fleet": {"include": ["Other"]}}}, [], {}, CDKD),
    },
)
def test_stack_by_name(tables: Any, scanned: Any, fields: Any, stack: StackId) -> None:
    assert find(tables, scanned, **fields) == stack


def test_ambiguous_name_is_refused() -> None:
    with pytest.raises(UsageError):
        find(FLEET, [SHOP, REMOTE])


@table("tables, scanned", {"listed": ({LISTED: {}}, []), "scanned": (FLEET, [SHOP])})
def test_stack_by_finding(tables: Any, scanned: Any) -> None:
    ids = [compute_finding_id(SHOP, "Queue", "Policy")]
    assert find_stack_by_findings(load_environment(tables, scanned), ids) == SHOP


def test_finding_of_a_stack_without_reverts_is_unknown() -> None:
    ids = [compute_finding_id(SHOP, "Queue", "Policy")]
    with pytest.raises(UsageError, match="no stack that allows reverts"):
        find_stack_by_findings(load_environment({LISTED: {"revert": False}}, [SHOP]), ids)


@table(
    "scanned, has_advice",
    {"similar": ([name_stack("Shops")], True), "known": ([SHOP], False), "none": ([], False)},
)
def test_unknown_stack_gets_suggestions(scanned: Any, has_advice: bool) -> None:
    with pytest.raises(GateError) as raised, suggest_known_stacks(load_environment(FLEET, scanned), SHOP):
        raise GateError("Refused.")
    assert (str(raised.value) != "Refused.") is has_advice
