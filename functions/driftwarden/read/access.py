"""Rate-limited read requests to AWS."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from botocore import xform_name
from botocore.paginate import Paginator

from driftwarden.aws.clients import Clients
from driftwarden.read.observation import ResourceObservation
from driftwarden.read.quotas import RateLimiter
from driftwarden.read.scheduler import ReadScheduler


@dataclass(frozen=True, slots=True, kw_only=True)
class ReadAccess:
    """Sends rate-limited read requests for one stack.

    `unsupported_operations` caches each (service, operation, region) that the endpoint rejected as unknown.
    `expects_owner` says that the resources must belong to the account of `clients`, as a stack's do.
    `observation` is open while a scan reads one resource through this access.
    """

    region: str
    clients: Clients
    rate_limiter: RateLimiter
    scheduler: ReadScheduler = field(default_factory=ReadScheduler)
    expects_owner: bool = True
    unsupported_operations: set[tuple[str, str, str]] = field(default_factory=set)
    observation: ResourceObservation = field(default_factory=ResourceObservation, repr=False)

    def wait_for_quota(
        self, service: str, operation: str, region: str, params: Mapping[str, Any] | None = None
    ) -> None:
        """Block until the quotas allow another request with these parameters."""
        throttled = self.clients.get_throttle_count(service, operation, region)
        self.rate_limiter.wait(
            service, operation, region, throttled, params=params, sleep=self.scheduler.sleep
        )

    def request(self, service: str, operation: str, params: Mapping[str, Any], region: str) -> Any:
        """Send one rate-limited request and return the parsed response. botocore errors propagate.

        Args:
            service: boto3 service name.
            operation: API name, such as `GetQueueAttributes`.
            params: Request parameters, with placeholders already filled.
            region: Region of the endpoint.
        """
        self.wait_for_quota(service, operation, region, params)
        return getattr(self.clients.retrying_client(service, region), xform_name(operation))(**params)

    def paginate(
        self,
        service: str,
        operation: str,
        params: Mapping[str, Any],
        region: str,
        tokens: tuple[str, str] | None = None,
    ) -> Iterator[Mapping[str, Any]]:
        """Yield response pages lazily. botocore errors propagate.

        Args:
            service: boto3 service name.
            operation: API name, such as `ListRolePolicies`.
            params: Parameters of the first request.
            region: Region of the endpoint.
            tokens: The (request, response) token fields of an operation that has no botocore paginator.
        """
        if tokens:
            paginator = _create_paginator(self.clients.retrying_client(service, region), operation, *tokens)
        else:
            paginator = self.clients.get_paginator(service, xform_name(operation), region)
        self.wait_for_quota(service, operation, region, params)
        for number, page in enumerate(paginator.paginate(**params)):
            if number:
                # Whether another page exists is only known after fetching it, so charge the quota afterwards.
                self.wait_for_quota(service, operation, region, params)
            yield page


def _create_paginator(client: Any, operation: str, request_token: str, response_token: str) -> Paginator:
    model = client.meta.service_model.operation_model(operation)
    config = {"input_token": request_token, "output_token": response_token, "result_key": response_token}
    return Paginator(getattr(client, xform_name(operation)), config, model)
