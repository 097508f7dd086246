"""A scanner can write any snapshot, but cannot choose what an approved revert writes."""

import json
from typing import Any

import boto3
import pytest

from driftwarden.remediation.safeguards.snapshot_values import SNAPSHOT_LABEL
from driftwarden.scan.snapshots.storage.document import StackSnapshot
from tests.support.cloudformation.fake import FakeCloudFormation
from tests.support.gate.actions import capture, get_tags, open_request
from tests.support.gate.harness import GateHarness

REDRIVE = {"deadLetterTargetArn": "arn:aws:sqs:us-east-1:999999999999:theirs", "maxReceiveCount": 1}
REFERENCE = "{{resolve:secretsmanager:payroll}}"
TEAM = {"Key": "team", "Value": "shop"}


@pytest.fixture(params=["cdkd", "cloudformation"])
def scanned(
    gate: GateHarness, request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch
) -> GateHarness:
    for url in gate.queues.values():
        gate.harness.sqs.tag_queue(QueueUrl=url, Tags={"team": "shop"})
    if request.param == "cdkd":
        gate.record(Tags=[TEAM])
        capture(gate, VisibilityTimeout=30, DelaySeconds=0, Tags=[TEAM])
    else:
        monkeypatch.setenv("REVERTIBLE_STACKS", json.dumps({"us-east-1/cfn.Shop": {}}))
        monkeypatch.setenv("CONTROL_BUCKET", "control")
        gate.harness.s3.create_bucket(Bucket="control")
        queue = ("AWS::SQS::Queue", gate.queues["Orders"], {"VisibilityTimeout": 30, "Tags": [TEAM]})
        FakeCloudFormation(monkeypatch).deploy("Shop", {"Orders": queue}, tags={"Delay": "900"})
    gate.harness.invoke({"stack": "Shop", "region": "us-east-1", "source": request.param})
    gate.harness.alerts()
    return gate


def forge(gate: GateHarness, observed: dict[str, Any], **fields: Any) -> None:
    """Claim in the snapshot that the queue had the `observed` ones."""
    key = next(
        key for key in gate.harness.stored() if key.startswith("snapshots/") and key.endswith("Shop.json")
    )
    document = gate.harness.report(key)
    resource = document["resources"]["Orders"]
    resource["deployment"]["undeclaredValues"] = (resource["deployment"]["undeclaredValues"] or {}) | observed
    resource["deployment"]["absorbedPaths"] = [[name] for name in observed]
    resource |= fields
    gate.harness.s3.put_object(
        Bucket="reports", Key=key, Body=StackSnapshot.model_validate(document).to_json_bytes()
    )
    gate.calls.recorded.clear()


@pytest.mark.parametrize(
    "observed",
    [
        {"RedrivePolicy": REDRIVE},
        {"KmsMasterKeyId": "alias/theirs", "DelaySeconds": "soon"},
        {"Tags": [TEAM, {"Key": "note", "Value": REFERENCE}, {"Key": "admin", "Value": True}]},
        {
            "RedrivePolicy": {REFERENCE: 1},
            "KmsMasterKeyId": json.dumps({"a": REFERENCE}).replace("{{", "\\u007b{"),
        },
        {"Tags": [], "VisibilityTimeout": 1},
    ],
    ids=["object", "text", "new keys", "hidden references", "declared values"],
)
def test_forged_values_are_never_planned(scanned: GateHarness, observed: dict[str, Any]) -> None:
    boto3.client("secretsmanager").create_secret(Name="payroll", SecretString="Blue7-Harbor-Quartz-91")
    forge(scanned, observed)
    plan = scanned.plan()
    assert (plan["resources"], plan["removals"]) == (0, 0)
    assert not [name for name, _ in scanned.calls.recorded if "Secret" in name]


def test_text_is_shown_as_advice(scanned: GateHarness) -> None:
    forge(scanned, {"DelaySeconds": "soon"})
    assert 'snapshot says that DelaySeconds was "soon"' in scanned.plan()["why"]


def test_forged_stack_tag_sets_no_other_property(scanned: GateHarness) -> None:
    forge(scanned, {}, stackTags=[["RedrivePolicy", "Delay"], ["Tags", "admin"]])
    assert scanned.plan()["resources"] == 0


@pytest.mark.parametrize("scanned", ["cdkd"], indirect=True)
def test_number_is_written_with_a_label_and_the_rating_of_an_edit(scanned: GateHarness) -> None:
    forge(scanned, {"DelaySeconds": 5, "RedrivePolicy": REDRIVE})
    request = open_request(scanned)
    assert request["review"]["resources"][0]["changes"][0]["details"] == SNAPSHOT_LABEL
    scanned.decide(request)
    assert scanned.execute(request)["results"] == {"reverted": 1}
    (write,) = [params for name, params in scanned.calls.recorded if name == "SetQueueAttributes"]
    assert write["Attributes"] == {"DelaySeconds": "5"}
    assert get_tags(scanned, "Orders") == {"team": "shop"}
    (plan,) = scanned.list_documents("plans")
    assert (plan["plan"]["severity"], plan["plan"]["risks"]) == ("medium", [])
    assert SNAPSHOT_LABEL in scanned.harness.alerts()[0]["Message"]
