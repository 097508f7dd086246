"""The regions that an ownership check searches."""

from botocore.stub import Stubber

from driftwarden.aws.clients import Clients
from driftwarden.aws.regions import list_enabled_regions


def test_enabled_regions_are_listed() -> None:
    clients = Clients(region="us-east-1")
    with Stubber(clients.probe_client("account")) as stub:
        request = {"RegionOptStatusContains": ["ENABLED", "ENABLED_BY_DEFAULT"]}
        stub.add_response("list_regions", {"Regions": [{"RegionName": "eu-south-1"}]}, request)
        assert list_enabled_regions(clients) == ["eu-south-1"]


def test_denied_listing_falls_back_to_the_regions_of_the_partition() -> None:
    clients = Clients(region="cn-north-1")
    with Stubber(clients.probe_client("account")) as stub:
        stub.add_client_error("list_regions", "AccessDeniedException")
        assert list_enabled_regions(clients) == ["cn-north-1", "cn-northwest-1"]
