"""An ownership check gives up early on a region that is down, but waits for one that is only slow or busy."""

from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Any
from unittest.mock import Mock
from urllib.parse import parse_qs

import pytest
from botocore.awsrequest import AWSResponse
from botocore.exceptions import (
    ConnectionClosedError,
    ConnectTimeoutError,
    EndpointConnectionError,
    ReadTimeoutError,
)

from driftwarden.aws.clients import Clients
from driftwarden.aws.regions import list_enabled_regions
from driftwarden.core.answer import Answer
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.state.cloudformation.api import StackApi
from driftwarden.state.keys import StateKeys
from driftwarden.state.ownership.lookup import OwnershipLookup, OwnershipOptions
from tests.support import clock
from tests.support.cli.runner import use_fake_credentials
from tests.support.tables import table

HOME, REMOTE = "us-east-1", "eu-west-1"
SHOP = StackRef("Shop", HOME, SourceKind.CLOUDFORMATION)

Behaviour = Callable[[float], AWSResponse | None]
"""Given the client's read timeout, raises, returns an error, or returns None for the normal response."""


def build_response(status: int, body: str) -> AWSResponse:
    return AWSResponse("url", status, {"x-amzn-RequestId": "id"}, Mock(stream=lambda: [body.encode()]))


def build_page(name: str, next_token: str = "") -> AWSResponse:
    stack = (
        f"<StackId>{name}</StackId><StackName>{name}</StackName><StackStatus>CREATE_COMPLETE</StackStatus>"
        "<CreationTime>2026-01-01T00:00:00Z</CreationTime>"
    )
    result = f"<StackSummaries><member>{stack}</member></StackSummaries>"
    if next_token:
        result += f"<NextToken>{next_token}</NextToken>"
    return build_listing(result)


def build_listing(result: str) -> AWSResponse:
    body = f"<ListStacksResponse><ListStacksResult>{result}</ListStacksResult></ListStacksResponse>"
    return build_response(200, body)


def raise_error(error: type[Exception]) -> Behaviour:
    return Mock(side_effect=error(endpoint_url="url"))  # type: ignore[call-arg]


def return_error(status: int, code: str) -> Behaviour:
    body = f"<ErrorResponse><Error><Code>{code}</Code><Message>no</Message></Error></ErrorResponse>"
    return lambda _: build_response(status, body)


def respond_after(seconds: float) -> Behaviour:
    def respond(read_timeout: float) -> None:
        if read_timeout < seconds:
            raise ReadTimeoutError(endpoint_url="url")

    return respond


@dataclass
class Network:
    """The home region has one stack. Each request to another endpoint takes the next of `behaviours`."""

    behaviours: list[Behaviour] = field(default_factory=list)
    read_timeouts: list[float] = field(default_factory=list)
    pages: dict[str, AWSResponse] = field(default_factory=dict)

    def send(self, request: Any, read_timeout: float) -> AWSResponse:
        if f"cloudformation.{HOME}" in request.url:
            return build_page("Shop")
        self.read_timeouts.append(read_timeout)
        if self.behaviours and (error := self.behaviours.pop(0)(read_timeout)):
            return error
        (token,) = parse_qs(request.body).get("NextToken", [""])
        return self.pages.get(token) or build_listing("<StackSummaries/>")

    def check(self) -> Answer:
        """Return whether a stack that was not read may declare an IAM policy."""
        self.read_timeouts.clear()
        lookup = OwnershipLookup(Clients(region=HOME), lambda: None, StateKeys(), OwnershipOptions())
        return lookup.exclude(SHOP).check_unread("AWS::IAM::Policy")


@pytest.fixture
def network(monkeypatch: pytest.MonkeyPatch) -> Network:
    network = Network()
    use_fake_credentials(monkeypatch)
    monkeypatch.setattr(Clients, "account_id", "123456789012")

    def send(session: Any, request: Any) -> AWSResponse:
        return network.send(request, session._timeout.read_timeout)

    monkeypatch.setattr("botocore.httpsession.URLLib3Session.send", send)
    return network


@table(
    "behaviour",
    {
        "the connection times out": raise_error(ConnectTimeoutError),
        "the connection is refused, or the host is unknown": raise_error(EndpointConnectionError),
        "the connection is reset": raise_error(ConnectionClosedError),
        "no response": raise_error(ReadTimeoutError),
        "server errors": return_error(503, "ServiceUnavailable"),
    },
)
def test_region_that_is_down_gets_few_attempts_and_counts_as_unread(
    network: Network, behaviour: Behaviour
) -> None:
    network.behaviours = [behaviour] * 20
    for read_timeouts in ([3, 3, 30], [3, 3]):
        answer = network.check()
        assert (answer.is_unknown, network.read_timeouts) == (True, read_timeouts)
        assert f"cloudformation:ListStacks in {REMOTE} failed" in answer.reason

    network.behaviours = []
    assert network.check().is_no, "a recovery is noticed at once"


@table(
    "behaviours",
    {
        "slow": [respond_after(25)] * 20,
        "throttled": [return_error(400, "Throttling")] * 9,
        "slow, then throttled": [respond_after(25)] * 2 + [return_error(400, "Throttling")] * 8,
        "two lost connections": [raise_error(ConnectTimeoutError)] * 2,
    },
)
def test_region_that_is_up_is_read_each_time(network: Network, behaviours: list[Behaviour]) -> None:
    for _ in range(2):
        network.behaviours = list(behaviours)
        assert network.check().is_no


def test_slow_region_is_read_again_some_minutes_after_its_outage(network: Network) -> None:
    network.behaviours = [respond_after(60)] * 3 + [respond_after(25)] * 3
    assert network.check().is_unknown
    clock.advance(timedelta(minutes=6))
    assert network.check().is_no


def test_listing_continues_after_the_first_page(network: Network) -> None:
    network.pages = {"": build_page("A", "2"), "2": build_page("B", "3"), "3": build_page("C")}
    stacks = StackApi(Clients(region=HOME), REMOTE, may_be_down=True).list_stacks()
    assert ([stack["StackName"] for stack in stacks], len(network.read_timeouts)) == (["A", "B", "C"], 3)


def test_region_of_the_scanned_stack_gets_all_retries(network: Network) -> None:
    network.behaviours = [return_error(503, "ServiceUnavailable")] * 9
    lookup = OwnershipLookup(Clients(region=HOME), lambda: None, StateKeys(), OwnershipOptions())
    assert lookup.get_indexes(REMOTE).cloudformation.list_failures(SHOP) == {}


def test_outage_of_the_account_api_gets_few_attempts(network: Network) -> None:
    network.behaviours = [raise_error(ConnectTimeoutError)] * 20
    assert REMOTE in list_enabled_regions(Clients(region=HOME))
    assert len(network.read_timeouts) == 3
