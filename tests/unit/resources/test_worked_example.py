"""Check that the example declaration in the resource type guide works."""

from typing import Any, Final

from driftwarden.compare.comparison import compare
from driftwarden.core.model import ResourceState
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.resources.spec.types import ResourceType
from tests.support.reverts.requests import capture_writes
from tests.support.scanners import make_record

ARN: Final = "arn:aws:ivs:eu-west-1:111122223333:channel/AbCdEfGh1234"
CHANNEL_RESPONSE: Final[dict[str, Any]] = {
    "arn": ARN,
    "name": "news",
    "latencyMode": "LOW",
    "type": "STANDARD",
    "authorized": True,
    "insecureIngest": False,
    "tags": {"team": "press"},
}
TEMPLATE: Final = {"Name": "news", "Authorized": True, "Tags": [{"Key": "team", "Value": "press"}]}


def test_unmodified_example_resource_is_clean(channel: ResourceType) -> None:
    record = ResourceState(
        logical_id="News", resource_type=channel.name, physical_id=ARN, properties=TEMPLATE
    )
    live = {"Name": "news", "Authorized": True, "LatencyMode": "LOW", "Tags": TEMPLATE["Tags"]}
    context = ComparisonContext(region="eu-west-1", account_id="111122223333", siblings={"News": record})
    assert not compare(record, TEMPLATE, live, context).changes
    (change,) = compare(record, TEMPLATE, {**live, "Authorized": False}, context).changes
    assert change.path == ("Authorized",)


def test_example_revert_sends_only_drifted_fields(channel: ResourceType) -> None:
    responses = {
        "GetChannel": {"channel": {**CHANNEL_RESPONSE, "latencyMode": "NORMAL", "tags": {"team": "web"}}}
    }
    desired = {"LatencyMode": "LOW", "Tags": TEMPLATE["Tags"]}
    assert capture_writes(make_record(channel.name, physical_id=ARN), responses, desired) == [
        ("UpdateChannel", {"arn": ARN, "latencyMode": "LOW"}),
        ("TagResource", {"resourceArn": ARN, "tags": {"team": "press"}}),
    ]
