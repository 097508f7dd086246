"""Check for every reader that a field which was really removed is not blamed on botocore or on the reader."""

from collections.abc import Iterator
from copy import deepcopy
from dataclasses import replace
from typing import Any
from unittest.mock import patch

import pytest
from botocore.client import BaseClient

from driftwarden.aws.clients import Clients
from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, LiveResource, PropertyPath, ResourceState
from driftwarden.read.access import ReadAccess
from driftwarden.read.context import ReadContext
from driftwarden.read.engine import read_declared_type, read_property
from driftwarden.read.quotas import RateLimiter
from driftwarden.read.unmodeled_nested import fill_unmodeled_fields
from driftwarden.read.unread_fields import drop_unread_fields
from driftwarden.resources.registry import list_types
from driftwarden.resources.spec.types import ResourceType
from scripts.generate.stub_reads import NESTED_TYPES, build_physical_id, build_properties, deny_only
from tests.support.cli.runner import use_fake_credentials

CLIENTS = Clients(region="eu-central-1")

UNREALISTIC_REMOVALS = {
    "AWS::ApiGateway::Stage": "a generated method setting has only its key",
    "AWS::EC2::VPC": "AWS omits the exclusions of an encryption control only when its mode changes",
    "AWS::Lambda::EventSourceMapping": "a generated endpoint has a type that does not exist",
    "AWS::S3::Bucket": "a generated lifecycle rule has the same prefix again in its filter",
    "AWS::S3Express::DirectoryBucket": "a generated response has fields of other kinds of bucket",
}
"""Types for which `drop_unread_fields` takes a removal for an unread field."""


def remove_each_field(node: Any, seen: set[tuple[str, ...]]) -> Iterator[None]:
    """Remove one field at a time, yield, and put it back. Repeated structures are skipped."""
    if isinstance(node, list):
        for item in node:
            yield from remove_each_field(item, seen)
    elif isinstance(node, dict) and (names := tuple(node)) not in seen:
        seen.add(names)
        for name in names:
            value = node.pop(name)
            yield
            node[name] = value
            yield from remove_each_field(value, seen)


def read_properties(context: ReadContext) -> dict[str, Any]:
    values = {
        name: read_property(name, prop, context) for name, prop in context.spec.readable_properties.items()
    }
    return {name: value for name, value in values.items() if value is not ABSENT}


@pytest.mark.slow
@pytest.mark.parametrize(
    "spec",
    [spec for spec in list_types() if spec.calls and spec.name not in NESTED_TYPES],
    ids=lambda spec: spec.name,
)
def test_removed_field_is_not_unmodeled(spec: ResourceType, monkeypatch: pytest.MonkeyPatch) -> None:
    use_fake_credentials(monkeypatch)
    monkeypatch.setattr(BaseClient, "_make_api_call", deny_only("", build_physical_id(spec), []))
    record = ResourceState(
        logical_id="Subject",
        resource_type=spec.name,
        physical_id=build_physical_id(spec),
        properties=build_properties(spec.name),
        cdkd_capture={},
    )
    access = ReadAccess(region="eu-central-1", clients=CLIENTS, rate_limiter=RateLimiter())
    context = ReadContext(spec, record, access, {})
    assert isinstance(read_declared_type(context), LiveResource)
    expected = {
        name: deepcopy(value) if isinstance(value, dict | list) else value
        for name, value in read_properties(context).items()
    }
    changes = [Difference(path=(name,), expected=value, live=ABSENT) for name, value in expected.items()]

    context.record = replace(record, cdkd_capture=expected)
    hidden: set[PropertyPath] = set()

    for _ in remove_each_field([*context.responses.values()], set()):
        try:
            live = read_properties(context)
        except AttributeError, LookupError, TypeError:
            continue  # AWS always returns this field.
        fill_unmodeled_fields(context, expected, live, changes)
        kept, gaps = drop_unread_fields(context, live)
        hidden.update(gap.path for gap in gaps if kept.cdkd_capture == live)

    assert not context.unmodeled_paths
    assert bool(hidden) == (spec.name in UNREALISTIC_REMOVALS), hidden


def test_field_that_many_elements_lack_is_probed_once(monkeypatch):
    """EC2 returns no ports for a rule of all protocols, and returns the rules in any order."""
    use_fake_credentials(monkeypatch)
    cidrs = [f"10.0.{number}.0/24" for number in range(20)]
    ranges = [{"CidrIp": cidr} for cidr in ["192.0.2.0/24", *reversed(cidrs)]]
    group = {"GroupId": "sg-1", "IpPermissions": [{"IpProtocol": "-1", "IpRanges": ranges}]}
    monkeypatch.setattr(BaseClient, "_make_api_call", lambda *_: {"SecurityGroups": [group]})
    rules = [{"IpProtocol": "-1", "ToPort": 65535, "CidrIp": cidr} for cidr in cidrs]
    record = ResourceState(
        logical_id="Group",
        resource_type="AWS::EC2::SecurityGroup",
        physical_id="sg-1",
        properties={"SecurityGroupIngress": rules},
    )
    spec = next(spec for spec in list_types() if spec.name == record.resource_type)
    access = ReadAccess(region="eu-central-1", clients=CLIENTS, rate_limiter=RateLimiter())
    context = ReadContext(spec, record, access, {})
    read_declared_type(context)
    live = read_properties(context)
    assert [rule["CidrIp"] for rule in live["SecurityGroupIngress"]] == [*cidrs, "192.0.2.0/24"]

    change = Difference(path=("SecurityGroupIngress",), expected=rules, live=live["SecurityGroupIngress"])
    with patch("driftwarden.read.unmodeled_nested.read_property", side_effect=read_property) as probe:
        assert fill_unmodeled_fields(context, record.properties, live, [change]) == live
    assert probe.call_count == 1
