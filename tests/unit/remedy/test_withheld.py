"""No request contains a mask or reference, and a withheld write does not block other writes."""

from __future__ import annotations

import base64
import json
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest

from driftwarden.errors import DriftwardenError, UpdateWithheld
from driftwarden.model import Record, SecretText
from driftwarden.read.api import reading_of
from driftwarden.read.limits import Limits
from driftwarden.read.reading import Access, Reading
from driftwarden.remedy import update
from driftwarden.remedy.update import Update
from driftwarden.remedy.writes import push
from driftwarden.resources import contexts, registry
from driftwarden.resources.answers import NotAddressable, ResourceGone
from driftwarden.resources.cloud_control import ANY_TYPE, push_patch
from driftwarden.resources.convert import tag_map
from driftwarden.resources.spec import By, Prop, ResourceType, Tags, Write
from driftwarden.secrets.placeholders import placeholders
from tests.unit.remedy.conftest import CLIENTS, HASTY, Requests

REFERENCE = "{{resolve:secretsmanager:db:SecretString:password}}"
CARRIERS = {
    "mask": "***",
    "printed secret": f"{SecretText('tr0ub4dor')}",
    "reference": f"postgres://{REFERENCE}@db",
    "json": json.dumps({"a": {"b": "***"}}),
    "base64": base64.b64encode(f"export P={REFERENCE}".encode()).decode(),
}
carriers = pytest.mark.parametrize("carrier", CARRIERS.values(), ids=CARRIERS.keys())

QUEUE = "https://sqs.eu-central-1.amazonaws.com/111122223333/orders"
DRIVER = Path(update.__file__).parents[1]


def made(
    spec: ResourceType, live: dict[str, Any], desired: dict[str, Any], *, physical_id: str = QUEUE
) -> Update:
    record = Record(logical_id="Subject", resource_type=spec.name, physical_id=physical_id, properties={})
    access = Access(region="eu-central-1", clients=CLIENTS, limits=Limits())
    return Update(
        Reading(spec, record, access, {}),
        clients=access.clients,
        desired={**live, **desired},
        live=live,
        drifted=frozenset(desired),
        patience=HASTY,
    )


def queue(**properties: Prop) -> ResourceType:
    writes = tuple(dict.fromkeys(write for prop in properties.values() for write in prop.writes))
    return ResourceType(name="AWS::SQS::Queue", service="sqs", properties=properties, writes=writes)


def attribute() -> Prop:
    return Prop(write=Write("SetQueueAttributes", {"QueueUrl": "{id}"}, under="Attributes"), send=str)


TAGS = Tags("TagQueue", "UntagQueue", {"QueueUrl": "{id}"}, pairs=tag_map.read)


def the_same_unseen(monkeypatch: pytest.MonkeyPatch) -> None:
    """Disable the early check, so that only the per-request check remains."""
    monkeypatch.setattr(update, "_withheld", lambda *_: {})


@carriers
def test_withheld_write_does_not_block_the_next(requests: tuple[Requests, Any], carrier: str) -> None:
    one = made(queue(A=attribute(), B=attribute()), {"A": "x", "B": "x"}, {"A": carrier, "B": "y"})
    push(one)
    assert [params["Attributes"] for _, params in requests[0]] == [{"B": "y"}]
    assert set(one.withheld) == {"A"}
    assert one.drifted == {"B"}


def test_full_write_sends_the_live_value_of_a_withheld_property(
    requests: tuple[Requests, Any],
) -> None:
    both = Prop(
        write=Write("SetQueueAttributes", {"QueueUrl": "{id}"}, under="Attributes", style="whole"), send=str
    )
    push(made(queue(A=both, B=both), {"A": "live", "B": "x"}, {"A": "***", "B": "y"}))
    assert [params["Attributes"] for _, params in requests[0]] == [{"A": "live", "B": "y"}]


@carriers
def test_a_tag_is_withheld_as_key_and_as_value(requests: tuple[Requests, Any], carrier: str) -> None:
    for pair in ({"Key": "a", "Value": carrier}, {"Key": carrier, "Value": "a"}):
        one = made(queue(Tags=Prop(write=TAGS)), {"Tags": [{"Key": "a", "Value": "live"}]}, {"Tags": [pair]})
        push(one)
        assert set(one.withheld) == {"Tags"}
    assert requests[0] == []


def test_live_tag_with_asterisks_does_not_block_other_tags(requests: tuple[Requests, Any]) -> None:
    stars = {"Key": "note", "Value": "*** keep"}
    push(
        made(
            queue(Tags=Prop(write=TAGS)),
            {"Tags": [stars]},
            {"Tags": [stars, {"Key": "team", "Value": "shop"}]},
        )
    )
    assert [params["Tags"] for _, params in requests[0]] == [{"team": "shop"}]


def test_added_tag_with_asterisks_is_removed(requests: tuple[Requests, Any]) -> None:
    live = {"Tags": [{"Key": "*** x", "Value": "1"}]}
    push(made(queue(Tags=Prop(write=TAGS)), live, {"Tags": []}))
    assert [params["TagKeys"] for _, params in requests[0]] == [["*** x"]]


@carriers
def test_placeholder_from_a_custom_write_is_withheld(requests: tuple[Requests, Any], carrier: str) -> None:
    def make(one: contexts.Update) -> None:
        one.call("SetQueueAttributes", {"QueueUrl": one.id, "Attributes": {"A": carrier}})

    by = By(make, ("SetQueueAttributes",))
    one = made(queue(A=Prop(write=by), B=attribute()), {"A": "x", "B": "x"}, {"A": "good", "B": "y"})
    push(one)
    assert [params["Attributes"] for _, params in requests[0]] == [{"B": "y"}]
    assert "SetQueueAttributes was not sent" in one.withheld["A"]
    assert carrier not in one.withheld["A"]


def test_placeholder_from_a_converter_is_withheld(
    requests: tuple[Requests, Any],
) -> None:
    each = Write("SetQueueAttributes", {"QueueUrl": "{id}"}, under="Attributes", style="each")
    printed = Prop(write=each, send=lambda value: f"{SecretText(value)}")
    one = made(queue(A=printed, B=Prop(write=each, send=str)), {"A": "x", "B": "x"}, {"A": "good", "B": "y"})
    push(one)
    assert [params["Attributes"] for _, params in requests[0]] == [{"B": "y"}]
    assert set(one.withheld) == {"A"}


def test_physical_id_with_a_placeholder_is_withheld(requests: tuple[Requests, Any]) -> None:
    one = made(queue(A=attribute()), {"A": "x"}, {"A": "y"}, physical_id=REFERENCE)
    push(one)
    assert requests[0] == []
    assert set(one.withheld) == {"A"}


def workgroup(live: dict[str, Any], desired: dict[str, Any]) -> Update:
    kind = "AWS::Athena::WorkGroup"
    record = Record(logical_id="Subject", resource_type=kind, physical_id="w", properties={})
    access = Access(region="eu-central-1", clients=CLIENTS, limits=Limits())
    reading = reading_of(record, access, {})
    return Update(
        reading,
        clients=access.clients,
        desired={**live, **desired},
        live=live,
        drifted=frozenset(desired),
        patience=HASTY,
    )


@carriers
def test_a_patch_for_cloud_control_leaves_the_property_out(
    requests: tuple[Requests, dict[str, Any]], carrier: str
) -> None:
    requests[1]["UpdateResource"] = {"ProgressEvent": {"OperationStatus": "SUCCESS", "RequestToken": "t"}}
    one = workgroup({"State": "x", "Description": "x"}, {"State": "y", "Description": carrier})
    push_patch(one)
    ((_, params),) = requests[0]
    assert [operation["path"] for operation in json.loads(params["PatchDocument"])] == ["/State"]
    assert set(one.withheld) == {"Description"}


@carriers
def test_a_patch_for_cloud_control_is_stopped_at_the_request(
    requests: tuple[Requests, dict[str, Any]], carrier: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    the_same_unseen(monkeypatch)
    requests[1]["GetResource"] = {"ResourceDescription": {"Properties": "{}"}}
    for desired in ({"Description": carrier}, {"Tags": [{"Key": carrier, "Value": "a"}]}):
        with pytest.raises(UpdateWithheld):
            push_patch(workgroup({"Description": "x", "Tags": []}, desired))
    assert {name for name, _ in requests[0]} == {"GetResource"}


def test_patch_keeps_live_asterisks(requests: tuple[Requests, dict[str, Any]]) -> None:
    requests[1]["UpdateResource"] = {"ProgressEvent": {"OperationStatus": "SUCCESS", "RequestToken": "t"}}
    note = {"Key": "note", "Value": "*** keep"}
    live = {"Tags": [note, {"Key": "team", "Value": "x"}]}
    requests[1]["GetResource"] = {"ResourceDescription": {"Properties": json.dumps(live)}}
    push_patch(workgroup(live, {"Tags": [note, {"Key": "team", "Value": "shop"}]}))
    assert [name for name, _ in requests[0]] == ["GetResource", "UpdateResource"]


READS = ("Get", "List", "Describe")
FAULTS = (AttributeError, AssertionError, LookupError, TypeError, ValueError)
WRITABLE = [spec for spec in registry.all_types() if spec.writes]
SHAPES: dict[str, Any] = {
    "text": "***",
    "list": ["***"],
    "pairs": [{"Key": "k", "Name": "n", "Id": "i", "Value": "***"}],
    "block": {"A": "***", "Variables": {"K": REFERENCE}},
    "document": json.dumps({"Statement": [{"Sid": "***"}]}),
}


@pytest.mark.parametrize("seen", [True, False], ids=["property check", "request check"])
@pytest.mark.parametrize("spec", WRITABLE, ids=lambda spec: spec.name)
def test_no_write_of_any_type_carries_a_placeholder(
    requests: tuple[Requests, dict[str, Any]],
    monkeypatch: pytest.MonkeyPatch,
    spec: ResourceType,
    seen: bool,
) -> None:
    if not seen:
        the_same_unseen(monkeypatch)
    tops = sorted({path.partition(".")[0] for path, prop in spec.properties.items() if prop.writes})
    for top in tops:
        for shape in SHAPES.values():
            # An unexpected shape may raise any error, but must not be sent.
            with suppress(DriftwardenError, NotAddressable, ResourceGone, *FAULTS):
                push(made(spec, {}, {top: shape}, physical_id="a|b|c"))
    written = [(name, params) for name, params in requests[0] if not name.startswith(READS)]
    assert [(name, params) for name, params in written if any(placeholders(params))] == []


def test_only_updates_and_state_records_are_written_with_a_writing_client() -> None:
    """Every new write path needs its own placeholder check."""
    users = {
        str(module.relative_to(DRIVER))
        for module in DRIVER.rglob("*.py")
        if "clients.writer(" in module.read_text(encoding="utf-8")
    }
    assert users == {"remedy/update.py", "state/bucket.py"}


def test_cloud_control_writes_only_with_update_resource() -> None:
    assert [operation.operation for one in ANY_TYPE.writes for operation in update.operations_of(one)] == [
        "UpdateResource"
    ]
