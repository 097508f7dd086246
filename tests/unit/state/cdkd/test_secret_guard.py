"""Tests that saving state rejects secrets by path, known value and pattern."""

import copy
import json
import re
from pathlib import Path
from typing import Any

import pytest

from driftwarden.core.errors import StateError
from driftwarden.core.model import ResourceState
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.secrets.output.state_policy import find_secret_paths
from driftwarden.state.cdkd import store
from driftwarden.state.cdkd.store import StateStore
from driftwarden.state.lock import LockOperation
from tests.support.state.bucket import Put

pytestmark = pytest.mark.slow

SHOP = StackRef("Shop", "us-east-1", SourceKind.CDKD)
SECRET = "tr0ub4dor-and-3"
REFERENCE = "{{resolve:secretsmanager:db}}"
PACKAGE_ROOT = Path(store.__file__).parents[2]


def make_environment(**values: Any) -> dict[str, Any]:
    return {"Environment": {"Variables": values}}


FUNCTION = "AWS::Lambda::Function"
MACHINE = "AWS::StepFunctions::StateMachine"
DEFINITION = json.dumps({"StartAt": "A", "Comment": "${Password}"})

PROTECTED_PATHS: dict[str, tuple[dict[str, Any], list[str], Any]] = {
    "at a mask": ({"properties": make_environment(KEY="***")}, ["Environment", "Variables", "KEY"], "live"),
    "at a reference": (
        {"properties": make_environment(KEY=REFERENCE)},
        ["Environment", "Variables", "KEY"],
        "live",
    ),
    "inside of a text with a reference": ({"properties": {"Url": f"a{REFERENCE}b"}}, ["Url"], "live"),
    "above a reference": (
        {"properties": make_environment(KEY=REFERENCE)},
        ["Environment"],
        {"Variables": {}},
    ),
    "below a mask": ({"properties": {"Environment": "***"}}, ["Environment"], make_environment(KEY="live")),
    "beside a reference as a key": (
        {"properties": make_environment(**{REFERENCE: "1"})},
        ["Environment"],
        {},
    ),
    "in a list with a reference": ({"properties": {"Tags": [{"Value": REFERENCE}]}}, ["Tags"], []),
    "in a document with a reference": (
        {"properties": {"Doc": json.dumps({"a": REFERENCE})}},
        ["Doc"],
        json.dumps({"a": "live"}),
    ),
    "at a NoEcho leaf whose value was captured": (
        {"properties": make_environment(KEY="***"), "observedProperties": make_environment(KEY=SECRET)}
        | {"noEchoLeaves": [["Environment", "Variables", "KEY"]]},
        ["Environment", "Variables", "KEY"],
        "live",
    ),
    "at a NoEcho leaf in another case": (
        {"properties": {"Environment": {"variables": {"KEY": "***"}}}}
        | {
            "observedProperties": make_environment(KEY="old"),
            "noEchoLeaves": [["Environment", "variables", "KEY"]],
        },
        ["Environment", "Variables", "KEY"],
        "live",
    ),
    "at the other name of a property with a mask": (
        {"resourceType": MACHINE, "properties": {"DefinitionString": "***"}, "observedProperties": {}},
        ["Definition"],
        {"StartAt": "A"},
    ),
    "at a document with a substitution that is masked": (
        {
            "resourceType": MACHINE,
            "properties": {"DefinitionString": DEFINITION, "DefinitionSubstitutions": {"Password": "***"}},
            "noEchoLeaves": [["DefinitionSubstitutions", "Password"]],
        },
        ["DefinitionString"],
        json.dumps({"StartAt": "A", "Comment": "live"}),
    ),
    "at the other name of such a document": (
        {
            "resourceType": MACHINE,
            "properties": {
                "DefinitionString": DEFINITION,
                "DefinitionSubstitutions": {"Password": REFERENCE},
            },
            "observedProperties": {},
        },
        ["Definition"],
        {"StartAt": "A"},
    ),
}

SECRET_VALUES: dict[str, Any] = {
    "a known secret": SECRET,
    "a known secret inside": f"postgres://shop:{SECRET}@db",
    "a known secret as a key": {SECRET: 1},
    "a known secret in a document": json.dumps({"a": [SECRET]}),
    "a mask": "***",
    "a reference": REFERENCE,
    "a mask in a document": json.dumps({"a": "***"}),
    "a private key": "-----BEGIN PRIVATE KEY-----\nMIIEvQ\n-----END PRIVATE KEY-----",
    "a credential by its name": {"DB_PASSWORD": "hunter22"},
}


def copy_with_value(row: dict[str, Any], path: list[str], value: Any) -> dict[str, Any]:
    row = copy.deepcopy(row)
    properties = row["observedProperties"] if "observedProperties" in row else row["properties"]
    for step in path[:-1]:
        properties = properties.setdefault(step, {})
    properties[path[-1]] = value
    return row


@pytest.fixture
def redactor() -> Redactor:
    instance = Redactor()
    instance.add(SECRET)
    return instance


@pytest.fixture
def save(store: StateStore, put: Put, redactor: Redactor) -> Any:
    """Return a function that saves a changed resource and returns the error message, if any."""

    def saved(row: dict[str, Any], after: dict[str, Any], **other: Any) -> str:
        put("Shop/us-east-1/state.json", resources={"Q": row}, version=11)
        state, read = store.load(SHOP), store.load_document(SHOP)
        document = {**read, **other, "resources": {"Q": after}}
        with store.control.lock(SHOP, LockOperation.ACCEPT) as lock:
            try:
                store.save(state, read, document, lock=lock, redactor=redactor)
            except StateError as error:
                assert store.load_document(SHOP) == read
                return str(error)
        return ""

    return saved


@pytest.mark.parametrize(("row", "path", "value"), PROTECTED_PATHS.values(), ids=PROTECTED_PATHS.keys())
def test_protected_path_cannot_be_overwritten(
    save: Any, row: dict[str, Any], path: list[str], value: Any
) -> None:
    row = {"physicalId": "q", "resourceType": FUNCTION, **row}
    message = save(row, copy_with_value(row, path, value))
    assert "Q." in message
    assert "the state has a secret reference or a mask at this path" in message
    assert "live" not in message


def test_protected_path_cannot_be_removed(save: Any) -> None:
    row = {
        "physicalId": "q",
        "resourceType": FUNCTION,
        "properties": make_environment(KEY=REFERENCE, MODE="a"),
    }
    assert save(row, {**row, "properties": make_environment(MODE="a")})
    assert save(row, {**row, "properties": {}})


@pytest.mark.parametrize("value", SECRET_VALUES.values(), ids=SECRET_VALUES.keys())
@pytest.mark.parametrize("properties", ["properties", "observedProperties"])
def test_secret_in_properties_is_rejected(save: Any, properties: str, value: Any) -> None:
    row = {"physicalId": "q", "resourceType": FUNCTION, "properties": {}, "observedProperties": {}}
    message = save(row, {**row, properties: {"Description": value}})
    assert "Description" in message
    assert SECRET not in message


@pytest.mark.parametrize("value", SECRET_VALUES.values(), ids=SECRET_VALUES.keys())
def test_secret_in_outputs_or_attributes_is_rejected(save: Any, value: Any) -> None:
    row = {"physicalId": "q", "resourceType": FUNCTION, "properties": {}}
    assert save(row, row, outputs={"Url": value})
    assert save(row, {**row, "attributes": {"Url": value}})


def test_unprotected_sibling_can_be_written(save: Any) -> None:
    row = {
        "physicalId": "q",
        "resourceType": FUNCTION,
        "properties": {**make_environment(KEY=REFERENCE, MODE="a"), "Description": "*** old ***", "Tags": []},
    }
    after = copy_with_value(
        copy_with_value(row, ["Environment", "Variables", "MODE"], "b"), ["MemorySize"], 512
    )
    assert save(row, after) == ""


def test_aliases_of_protected_property_are_protected() -> None:
    record = ResourceState(
        logical_id="M",
        resource_type=MACHINE,
        physical_id="m",
        properties={"DefinitionString": json.dumps({"States": {"A": REFERENCE}})},
        no_echo_leaves=(("DefinitionSubstitutions", "Password"),),
    )
    assert find_secret_paths(record) == {
        ("definitionstring", "states", "a"),
        ("definition", "states", "a"),
        ("definitionsubstitutions", "password"),
        ("definition",),
        ("definitionstring",),
    }


def test_only_known_modules_write_into_the_state_bucket() -> None:
    """Any new write path needs its own check that it stores no secret."""
    writing = re.compile(r"bucket\.put\(|\.put_object\(")
    users = {
        str(module.relative_to(PACKAGE_ROOT))
        for package in ("state", "remediation", "secrets", "read", "compare", "properties", "severity")
        for module in (PACKAGE_ROOT / package).rglob("*.py")
        if writing.search(module.read_text(encoding="utf-8"))
    }
    assert users == {
        "state/acceptances.py",
        "state/bucket.py",
        "state/control.py",  # The rule file, with what a person wrote or a redacted report shows.
        "state/lock.py",
        "state/ownership/storage.py",
        "state/cdkd/store.py",
        "state/unconfirmed.py",
    }
