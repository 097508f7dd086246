"""No request contains a mask or reference, and a withheld write does not block other writes."""

import base64
import json
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest

from driftwarden.core.errors import DriftwardenError
from driftwarden.core.model import ResourceState, SecretText
from driftwarden.read.access import ReadAccess
from driftwarden.read.api import create_read_context
from driftwarden.read.context import ReadContext
from driftwarden.read.quotas import RateLimiter
from driftwarden.remediation.write import update
from driftwarden.remediation.write.sender import LiveSender
from driftwarden.remediation.write.update import UpdateContext
from driftwarden.remediation.write.writes import apply_update
from driftwarden.resources import registry
from driftwarden.resources.cloud_control import CLOUD_CONTROL_TYPE
from driftwarden.resources.spec import protocols
from driftwarden.resources.spec.converters import tag_map
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.responses import NotAddressableError, ResourceDeletedError
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.writes import CustomWrite, RequestBody, TagWrite, Write
from driftwarden.secrets.by_path.placeholders import iter_placeholders
from tests.support.reverts.stubs import CLIENTS, NO_DELAYS, Requests

REFERENCE = "{{resolve:secretsmanager:db:SecretString:password}}"
PLACEHOLDER_VALUES = {
    "mask": "***",
    "printed secret": f"{SecretText('tr0ub4dor')}",
    "reference": f"postgres://{REFERENCE}@db",
    "json": json.dumps({"a": {"b": "***"}}),
    "base64": base64.b64encode(f"export P={REFERENCE}".encode()).decode(),
}
for_each_placeholder = pytest.mark.parametrize(
    "carrier", PLACEHOLDER_VALUES.values(), ids=PLACEHOLDER_VALUES.keys()
)

QUEUE = "https://sqs.eu-central-1.amazonaws.com/111122223333/orders"
PACKAGE_ROOT = Path(update.__file__).parents[2]


def make_update(
    spec: ResourceType, live: dict[str, Any], desired: dict[str, Any], *, physical_id: str = QUEUE
) -> UpdateContext:
    record = ResourceState(
        logical_id="Subject", resource_type=spec.name, physical_id=physical_id, properties={}
    )
    access = ReadAccess(region="eu-central-1", clients=CLIENTS, rate_limiter=RateLimiter())
    return UpdateContext(
        ReadContext(spec, record, access, {}),
        sender=LiveSender(access.clients, NO_DELAYS),
        desired={**live, **desired},
        live=live,
        drifted=frozenset(desired),
    )


def make_queue_type(**properties: Prop) -> ResourceType:
    writes = tuple(dict.fromkeys(write for prop in properties.values() for write in prop.writes))
    return ResourceType(name="AWS::SQS::Queue", service="sqs", properties=properties, writes=writes)


def make_attribute() -> Prop:
    return Prop(
        write=Write("SetQueueAttributes", {"QueueUrl": "{id}"}, request_path="Attributes"), serialize=str
    )


TAGS = TagWrite("TagQueue", "UntagQueue", {"QueueUrl": "{id}"}, serialize_tags=tag_map.read)


def disable_property_check(monkeypatch: pytest.MonkeyPatch) -> None:
    """Disable the early check, so that only the per-request check remains."""
    monkeypatch.setattr(update, "_find_withheld", lambda *_: {})


@for_each_placeholder
def test_withheld_write_does_not_block_the_next(requests: tuple[Requests, Any], carrier: str) -> None:
    context = make_update(
        make_queue_type(A=make_attribute(), B=make_attribute()),
        {"A": "x", "B": "x"},
        {"A": carrier, "B": "y"},
    )
    apply_update(context)
    assert [params["Attributes"] for _, params in requests[0]] == [{"B": "y"}]
    assert set(context.withheld) == {"A"}
    assert context.drifted == {"B"}


def test_full_write_sends_the_live_value_of_a_withheld_property(
    requests: tuple[Requests, Any],
) -> None:
    both = Prop(
        write=Write(
            "SetQueueAttributes",
            {"QueueUrl": "{id}"},
            request_path="Attributes",
            body=RequestBody.ALL_PROPERTIES,
        ),
        serialize=str,
    )
    apply_update(
        make_update(make_queue_type(A=both, B=both), {"A": "live", "B": "x"}, {"A": "***", "B": "y"})
    )
    assert [params["Attributes"] for _, params in requests[0]] == [{"A": "live", "B": "y"}]


@for_each_placeholder
def test_a_tag_is_withheld_as_key_and_as_value(requests: tuple[Requests, Any], carrier: str) -> None:
    for pair in ({"Key": "a", "Value": carrier}, {"Key": carrier, "Value": "a"}):
        context = make_update(
            make_queue_type(Tags=Prop(write=TAGS)),
            {"Tags": [{"Key": "a", "Value": "live"}]},
            {"Tags": [pair]},
        )
        apply_update(context)
        assert set(context.withheld) == {"Tags"}
    assert requests[0] == []


def test_live_tag_with_asterisks_does_not_block_other_tags(requests: tuple[Requests, Any]) -> None:
    stars = {"Key": "note", "Value": "*** keep"}
    apply_update(
        make_update(
            make_queue_type(Tags=Prop(write=TAGS)),
            {"Tags": [stars]},
            {"Tags": [stars, {"Key": "team", "Value": "shop"}]},
        )
    )
    assert [params["Tags"] for _, params in requests[0]] == [{"team": "shop"}]


def test_added_tag_with_asterisks_is_removed(requests: tuple[Requests, Any]) -> None:
    live = {"Tags": [{"Key": "*** x", "Value": "1"}]}
    apply_update(make_update(make_queue_type(Tags=Prop(write=TAGS)), live, {"Tags": []}))
    assert [params["TagKeys"] for _, params in requests[0]] == [["*** x"]]


@for_each_placeholder
def test_placeholder_from_a_custom_write_is_withheld(requests: tuple[Requests, Any], carrier: str) -> None:
    def make(context: protocols.ResourceUpdate) -> None:
        context.call("SetQueueAttributes", {"QueueUrl": context.id, "Attributes": {"A": carrier}})

    by = CustomWrite(make, ("SetQueueAttributes",))
    context = make_update(
        make_queue_type(A=Prop(write=by), B=make_attribute()), {"A": "x", "B": "x"}, {"A": "good", "B": "y"}
    )
    apply_update(context)
    assert [params["Attributes"] for _, params in requests[0]] == [{"B": "y"}]
    assert "SetQueueAttributes was not sent" in context.withheld["A"]
    assert carrier not in context.withheld["A"]


def test_placeholder_from_a_converter_is_withheld(
    requests: tuple[Requests, Any],
) -> None:
    write = Write(
        "SetQueueAttributes",
        {"QueueUrl": "{id}"},
        request_path="Attributes",
        body=RequestBody.ONE_PROPERTY_PER_REQUEST,
    )
    printed = Prop(write=write, serialize=lambda value: f"{SecretText(value)}")
    context = make_update(
        make_queue_type(A=printed, B=Prop(write=write, serialize=str)),
        {"A": "x", "B": "x"},
        {"A": "good", "B": "y"},
    )
    apply_update(context)
    assert [params["Attributes"] for _, params in requests[0]] == [{"B": "y"}]
    assert set(context.withheld) == {"A"}


def test_physical_id_with_a_placeholder_is_withheld(requests: tuple[Requests, Any]) -> None:
    context = make_update(make_queue_type(A=make_attribute()), {"A": "x"}, {"A": "y"}, physical_id=REFERENCE)
    apply_update(context)
    assert requests[0] == []
    assert set(context.withheld) == {"A"}


def make_workgroup_update(live: dict[str, Any], desired: dict[str, Any]) -> UpdateContext:
    kind = "AWS::Athena::WorkGroup"
    record = ResourceState(logical_id="Subject", resource_type=kind, physical_id="w", properties={})
    access = ReadAccess(region="eu-central-1", clients=CLIENTS, rate_limiter=RateLimiter())
    read_context = create_read_context(record, access, {})
    return UpdateContext(
        read_context,
        sender=LiveSender(access.clients, NO_DELAYS),
        desired={**live, **desired},
        live=live,
        drifted=frozenset(desired),
    )


@for_each_placeholder
def test_a_patch_for_cloud_control_leaves_the_property_out(
    requests: tuple[Requests, dict[str, Any]], carrier: str
) -> None:
    requests[1]["UpdateResource"] = {"ProgressEvent": {"OperationStatus": "SUCCESS", "RequestToken": "t"}}
    context = make_workgroup_update(
        {"State": "x", "Description": "x"}, {"State": "y", "Description": carrier}
    )
    requests[1]["GetResource"] = {"ResourceDescription": {"Properties": json.dumps(context.live)}}
    apply_update(context)
    _, params = requests[0][-1]
    assert [operation["path"] for operation in json.loads(params["PatchDocument"])] == ["/State"]
    assert set(context.withheld) == {"Description"}


@for_each_placeholder
def test_a_patch_for_cloud_control_is_stopped_at_the_request(
    requests: tuple[Requests, dict[str, Any]], carrier: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    disable_property_check(monkeypatch)
    requests[1]["GetResource"] = {"ResourceDescription": {"Properties": "{}"}}
    for desired in ({"Description": carrier}, {"Tags": [{"Key": carrier, "Value": "a"}]}):
        context = make_workgroup_update({"Description": "x", "Tags": []}, desired)
        apply_update(context)
        assert context.withheld.keys() == desired.keys()
    assert {name for name, _ in requests[0]} == {"GetResource"}


def test_patch_keeps_live_asterisks(requests: tuple[Requests, dict[str, Any]]) -> None:
    requests[1]["UpdateResource"] = {"ProgressEvent": {"OperationStatus": "SUCCESS", "RequestToken": "t"}}
    note = {"Key": "note", "Value": "*** keep"}
    live = {"Tags": [note, {"Key": "team", "Value": "x"}]}
    requests[1]["GetResource"] = {"ResourceDescription": {"Properties": json.dumps(live)}}
    apply_update(make_workgroup_update(live, {"Tags": [note, {"Key": "team", "Value": "shop"}]}))
    assert [name for name, _ in requests[0]] == ["GetResource", "UpdateResource"]


READS = ("Get", "List", "Describe")
FAULTS = (AttributeError, AssertionError, LookupError, TypeError, ValueError)
WRITABLE = [spec for spec in registry.list_types() if spec.writes]
SHAPES: dict[str, Any] = {
    "text": "***",
    "list": ["***"],
    "pairs": [{"Key": "k", "Name": "n", "Id": "i", "Value": "***"}],
    "block": {"A": "***", "Variables": {"K": REFERENCE}},
    "document": json.dumps({"Statement": [{"Sid": "***"}]}),
}


@pytest.mark.slow
@pytest.mark.parametrize("property_check", [True, False], ids=["property check", "request check"])
@pytest.mark.parametrize("spec", WRITABLE, ids=lambda spec: spec.name)
def test_no_write_of_any_type_carries_a_placeholder(
    requests: tuple[Requests, dict[str, Any]],
    monkeypatch: pytest.MonkeyPatch,
    spec: ResourceType,
    property_check: bool,
) -> None:
    if not property_check:
        disable_property_check(monkeypatch)
    tops = sorted({path.partition(".")[0] for path, prop in spec.properties.items() if prop.writes})
    for top in tops:
        for shape in SHAPES.values():
            # An unexpected shape may raise any error, but must not be sent.
            with suppress(DriftwardenError, NotAddressableError, ResourceDeletedError, *FAULTS):
                apply_update(make_update(spec, {}, {top: shape}, physical_id="a|b|c"))
    written = [(name, params) for name, params in requests[0] if not name.startswith(READS)]
    assert [(name, params) for name, params in written if any(iter_placeholders(params))] == []


def test_only_updates_and_state_records_are_written_with_a_writing_client() -> None:
    """Every new write path needs its own placeholder check."""
    users = {
        str(module.relative_to(PACKAGE_ROOT))
        for module in PACKAGE_ROOT.rglob("*.py")
        if "clients.single_attempt_client(" in module.read_text(encoding="utf-8")
    }
    # scan_now.py only starts a fleet's state machine, and sends no resource values.
    # fail_fast.py only reads. It uses this client because the client does not retry.
    assert users == {
        "aws/fail_fast.py",
        "cli/commands/scan/run.py",
        "remediation/write/sender.py",
        "state/bucket.py",
    }


def test_cloud_control_writes_only_with_update_resource() -> None:
    assert [
        operation.operation
        for context in CLOUD_CONTROL_TYPE.writes
        for operation in update.list_write_operations(context)
    ] == ["UpdateResource"]
