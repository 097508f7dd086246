"""One row for each condition that decides whether a stack allows reverts, and with which roles."""

from typing import Any

import pytest

from driftwarden.core.errors import GateError
from driftwarden.core.stacks import SourceKind, StackId
from tests.support.gate.environment import FLEET, MEMBER, OWN, load_environment, name_stack
from tests.support.tables import table

SHOP = name_stack("Shop")
REMOTE = name_stack("Shop", account=MEMBER)
CDKD = name_stack("Shop", source=SourceKind.CDKD)
LISTED = f"us-east-1/{SHOP.qualified_name}"
READER = f"arn:aws:iam::{MEMBER}:role/reader"
ORGANIZATION = {"organization_id": "o-0123456789", "revert_units": ["r-root"]}
UNIT = "ou-root-01234567"


def fleet(**definition: Any) -> dict[str, Any]:
    return {"all": {"fleet": {"name": "all", **definition}}}


@pytest.fixture(autouse=True)
def _list_parents(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("runtime.revert_settings.list_parents", lambda *_: {"r-root"})


@table(
    "tables, stack, reader, writer",
    {
        "listed": ({LISTED: {}}, SHOP, None, "writer"),
        "nested in a listed stack": ({LISTED: {}}, name_stack("Shop~Jobs"), None, "writer"),
        "listed before a fleet": (FLEET | {LISTED: {}}, SHOP, None, "writer"),
        "listed in another account": (
            {f"{MEMBER}/{LISTED}": {"roleArn": READER, "revertRoleArn": "own"}},
            REMOTE,
            READER,
            "own",
        ),
        "fleet": (FLEET, SHOP, "fleet-reader", "fleet-writer"),
        "fleet with roles": (fleet(role_arns=[READER]), REMOTE, READER, f"arn:aws:iam::{MEMBER}:role/"),
        "organization": (
            fleet(**ORGANIZATION),
            REMOTE,
            f"arn:aws:iam::{MEMBER}:role/",
            f"arn:aws:iam::{MEMBER}:role/",
        ),
    },
)
def test_roles(tables: Any, stack: StackId, reader: str | None, writer: str) -> None:
    found = load_environment(tables).get_revertible_stack(stack)
    assert str(found.reader_arn).startswith(str(reader))
    assert str(found.writer_arn).startswith(writer)


@table(
    "tables, stack, message",
    {
        "unknown": ({LISTED: {}}, name_stack("Other"), "set revert = true"),
        "reverts are off": (FLEET | {LISTED: {"revert": False}}, SHOP, "set revert = true"),
        "other source": (FLEET, CDKD, "revert_sources"),
        "not selected": (fleet(include=["Other"]), SHOP, "does not allow"),
        "first fleet forbids it": (
            {"first": {**FLEET["all"], "revert": False}, **FLEET},
            SHOP,
            "does not allow",
        ),
        "other account": (FLEET, REMOTE, "does not allow"),
        "own account in a remote fleet": (fleet(role_arns=[READER]), SHOP, "does not allow"),
        "other unit": (fleet(**ORGANIZATION, units=[UNIT]), REMOTE, "does not allow"),
        "unit without reverts": (
            fleet(**ORGANIZATION | {"revert_units": [UNIT]}),
            REMOTE,
            f"request, or add the organizational unit of account {MEMBER} to revert_units",
        ),
        "organization without reverts": (
            {"all": fleet(**ORGANIZATION | {"revert_units": []})["all"] | {"revert": False}},
            REMOTE,
            "set revert = true .* and add .* to revert_units",
        ),
        "stack ARN": (
            FLEET,
            name_stack(f"arn:aws:cloudformation:us-east-1:{OWN}:stack/Shop/1"),
            "does not allow",
        ),
        "managed by a tool": (FLEET, name_stack("eksctl-shop-cluster"), "protected from reverts"),
        "part of Driftwarden": (FLEET, name_stack("Driftwarden"), "never reverts"),
    },
)
def test_refusal(tables: Any, stack: StackId, message: str) -> None:
    with pytest.raises(GateError, match=message):
        load_environment(tables).get_revertible_stack(stack)


def test_exclusion_applies_only_to_fleets(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        "runtime.revert_settings.find_exclusion", lambda *_: type("Exclusion", (), {"scope": "Shop"})
    )
    assert load_environment({LISTED: {}}).get_revertible_stack(SHOP)
    with pytest.raises(GateError, match="excludes Shop"):
        load_environment(FLEET).get_revertible_stack(SHOP)


@table(
    "tables, settings",
    {
        "function's": ({"us-east-1/Shop": {}}, ("state", "cdkd", "drift")),
        "table's": (
            {"us-east-1/Shop": {"stateBucket": "own", "statePrefix": "p", "undeclared": "ignore"}},
            ("own", "p", "ignore"),
        ),
        "other role": ({"us-east-1/Shop": {"roleArn": READER}}, (None, "cdkd", "drift")),
        "fleet": (fleet(source="cdkd"), (None, "cdkd", "drift")),
    },
)
def test_state_location(tables: Any, settings: Any) -> None:
    found = load_environment(tables).get_revertible_stack(CDKD)
    assert (found.state_bucket, found.state_prefix, found.undeclared) == settings
