"""Cloud Map namespaces and services."""

from typing import Any

import pytest

from driftwarden.core.model import DeletedResource, LiveResource
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live

NAMESPACES = ["HttpNamespace", "PrivateDnsNamespace", "PublicDnsNamespace"]
SERVICE = "AWS::ServiceDiscovery::Service"


@pytest.fixture
def cloud_map(responses: StubResponses) -> Any:
    dns = {"DnsProperties": {"HostedZoneId": "Z1", "SOA": {"TTL": 60}}}
    responses["servicediscovery:GetNamespace"] = {
        "Namespace": {"Name": "local", "Arn": "arn:ns", "Properties": dns, "ServiceCount": 1}
    }
    responses["servicediscovery:GetService"] = {
        "Service": {"Name": "api", "NamespaceId": "ns-1", "Arn": "arn:srv", "InstanceCount": 2}
    }
    responses["servicediscovery:GetServiceAttributes"] = {"ServiceAttributes": {"Attributes": {"port": "80"}}}
    responses["servicediscovery:ListTagsForResource"] = {"Tags": [{"Key": "team", "Value": "web"}]}
    return responses


@pytest.mark.parametrize("kind", ["PrivateDnsNamespace", "PublicDnsNamespace"])
def test_dns_namespace_has_time_to_live(cloud_map: Any, read: ResourceReader, kind: str) -> None:
    assert read(f"AWS::ServiceDiscovery::{kind}", "ns-1") == LiveResource(
        {
            "Name": "local",
            "Description": "",
            "Properties": {"DnsProperties": {"SOA": {"TTL": 60}}},
            "Tags": [{"Key": "team", "Value": "web"}],
        }
    )


def test_http_namespace_has_no_dns_properties(cloud_map: Any, read: ResourceReader) -> None:
    assert "Properties" not in assert_live(read("AWS::ServiceDiscovery::HttpNamespace", "ns-1"))


@pytest.mark.parametrize("kind", NAMESPACES)
def test_only_namespace_not_found_means_deleted(cloud_map: Any, read: ResourceReader, kind: str) -> None:
    cloud_map.add_error("servicediscovery:ListTagsForResource", "ResourceNotFoundException")
    assert "Tags" not in assert_live(read(f"AWS::ServiceDiscovery::{kind}", "ns-1"))

    cloud_map.add_error("servicediscovery:GetNamespace", "NamespaceNotFound")
    assert read(f"AWS::ServiceDiscovery::{kind}", "ns-1") == DeletedResource()


def test_service_is_read(cloud_map: Any, read: ResourceReader) -> None:
    assert read(SERVICE, "srv-1") == LiveResource(
        {
            "Name": "api",
            "NamespaceId": "ns-1",
            "Description": "",
            "ServiceAttributes": {"port": "80"},
            "Tags": [{"Key": "team", "Value": "web"}],
        }
    )
