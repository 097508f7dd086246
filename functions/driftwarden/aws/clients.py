"""AWS clients, created lazily and cached per service, region and retry policy."""

import copy
import math
import os
import re
import threading
import time
from collections import Counter
from functools import cached_property, partial
from typing import TYPE_CHECKING, Any, Literal, NamedTuple, overload

from driftwarden.aws.client_config import ClientKind, build_config
from driftwarden.aws.error_codes import THROTTLING_CODES, describe_credential_error
from driftwarden.aws.file_limit import is_file_limit_low
from driftwarden.aws.tls import share_tls_context
from driftwarden.core.errors import ConfigurationError, CredentialsError, DriftwardenError

if TYPE_CHECKING:
    from boto3 import Session
    from mypy_boto3_cloudtrail import CloudTrailClient
    from mypy_boto3_kms import KMSClient
    from mypy_boto3_lambda import LambdaClient
    from mypy_boto3_s3 import S3Client
    from mypy_boto3_sns import SNSClient
    from mypy_boto3_sqs import SQSClient
    from mypy_boto3_stepfunctions import SFNClient
    from mypy_boto3_sts import STSClient

EXTERNAL_ID_ENV_VAR = "DRIFTWARDEN_EXTERNAL_ID"
"""Environment variable with the optional external id for sts:AssumeRole."""


class _Role(NamedTuple):
    """A role that `caller` assumes on first use. `options` are the other parameters of AssumeRole."""

    caller: Clients
    arn: str
    options: dict[str, str]


class Clients:
    """A thread-safe cache of the clients for one set of credentials.

    Args:
        region: Default region.
        profile: AWS profile name.
        timeout: Seconds after which every new request raises `DriftwardenError`.
    """

    def __init__(
        self, *, region: str | None = None, profile: str | None = None, timeout: float = math.inf
    ) -> None:
        self._deadline = time.monotonic() + timeout
        self._region = region
        self._profile = profile
        self._role: _Role | None = None
        self._clients: dict[tuple[ClientKind, str, str], Any] = {}
        self._paginators: dict[tuple[str, str, str], Any] = {}
        self._throttle_counts: Counter[tuple[str, str, str]] = Counter()
        self._cached_session: Session | None = None
        self._lock = threading.RLock()
        self._identity: dict[str, str] = {}
        self._identity_lock = threading.Lock()

    @overload
    def retrying_client(
        self, service: Literal["cloudtrail"], region: str | None = None
    ) -> CloudTrailClient: ...
    @overload
    def retrying_client(self, service: Literal["kms"], region: str | None = None) -> KMSClient: ...
    @overload
    def retrying_client(self, service: Literal["lambda"], region: str | None = None) -> LambdaClient: ...
    @overload
    def retrying_client(self, service: Literal["s3"], region: str | None = None) -> S3Client: ...
    @overload
    def retrying_client(self, service: Literal["sns"], region: str | None = None) -> SNSClient: ...
    @overload
    def retrying_client(self, service: Literal["sqs"], region: str | None = None) -> SQSClient: ...
    @overload
    def retrying_client(self, service: Literal["stepfunctions"], region: str | None = None) -> SFNClient: ...
    @overload
    def retrying_client(self, service: Literal["sts"], region: str | None = None) -> STSClient: ...
    @overload
    def retrying_client(self, service: str, region: str | None = None) -> Any: ...
    def retrying_client(self, service: str, region: str | None = None) -> Any:
        """Return a client for requests that are safe to retry (standard mode, ten attempts)."""
        return self._get_client(ClientKind.RETRYING, service, region or self.region)

    @overload
    def single_attempt_client(self, service: Literal["s3"], region: str | None = None) -> S3Client: ...
    @overload
    def single_attempt_client(
        self, service: Literal["stepfunctions"], region: str | None = None
    ) -> SFNClient: ...
    @overload
    def single_attempt_client(self, service: str, region: str | None = None) -> Any: ...
    def single_attempt_client(self, service: str, region: str | None = None) -> Any:
        """Return a client that never retries, for writes that may not be idempotent."""
        return self._get_client(ClientKind.SINGLE_ATTEMPT, service, region or self.region)

    def long_running_lambda_client(self) -> LambdaClient:
        """Return a client for synchronous invocations (one attempt, 900-second timeout)."""
        client: LambdaClient = self._get_client(ClientKind.LONG_RUNNING, "lambda", self.region)
        return client

    def probe_client(self, service: str, region: str | None = None) -> Any:
        """Return a client with short timeouts and two attempts, for an endpoint that may be unreachable."""
        return self._get_client(ClientKind.PROBE, service, region or self.region)

    def for_region(self, region: str) -> Clients:
        """Return clients with another default region. They share these credentials and connections."""
        other = copy.copy(self)
        other._cached_session = self._session
        other._region = region
        other._identity_lock = threading.Lock()  # A region that does not answer must not hold up the others.
        return other

    def assume_role(
        self,
        role_arn: str | None,
        *,
        session_policy: str | None = None,
        session_name: str = "driftwarden",
        timeout: float = math.inf,
    ) -> Clients:
        """Return the clients of a role. They keep this profile's settings, such as its endpoint.

        The role is assumed with these credentials when its first client is created, which raises
        CredentialsError or RoleNotAssumed on failure. Its credentials refresh automatically.

        Args:
            role_arn: The role. If None, the clients have these credentials.
            session_policy: JSON policy that restricts the role.
            session_name: Role session name, shown in CloudTrail.
            timeout: As for the constructor.
        """
        if not role_arn:
            return self._with_timeout(timeout)
        other = Clients(region=self._region, profile=self._profile, timeout=timeout)
        options = {
            "RoleSessionName": session_name,
            "Policy": session_policy,
            "ExternalId": os.environ.get(EXTERNAL_ID_ENV_VAR),
        }
        other._role = _Role(self, role_arn, {name: value for name, value in options.items() if value})
        return other

    def _with_timeout(self, timeout: float) -> Clients:
        if timeout == math.inf:
            return self
        other = Clients(region=self._region, profile=self._profile, timeout=timeout)
        other._cached_session = self._session
        other._lock = self._lock
        return other

    def close_connections(self) -> None:
        """Close all connections and reset the throttle counts.

        Connections can die while Lambda freezes the process, which would fail a single-attempt write.
        """
        for client in [*self._clients.values()]:
            client.close()
        self._throttle_counts.clear()

    def get_throttle_count(self, service: str, operation: str, region: str) -> int:
        """Return the number of throttled responses for an operation, including retries."""
        return self._throttle_counts[service, operation, region]

    def _count_throttle(
        self, service: str, region: str, parsed_response: Any, event_name: str, **_: Any
    ) -> None:
        if not parsed_response:
            return
        error = parsed_response.get("Error")
        if error and str(error.get("Code", "")) in THROTTLING_CODES:
            operation = event_name.rpartition(".")[2]
            self._throttle_counts[service, operation, region] += 1

    def _check_deadline(self, event_name: str, **_: Any) -> None:
        if time.monotonic() >= self._deadline:
            raise DriftwardenError(f"The time limit ended before {event_name.rpartition('.')[2]} was sent.")

    def get_paginator(self, service: str, operation: str, region: str | None = None) -> Any:
        """Return a cached paginator of the retrying client.

        Created under a lock because a session's first paginator lists botocore's whole data directory.

        Args:
            service: boto3 service name.
            operation: Client method name, such as `list_role_policies`.
            region: Overrides the default region.
        """
        key = (service, operation, region or self.region)
        if key not in self._paginators:
            with self._lock:
                self._paginators[key] = self.retrying_client(service, region).get_paginator(operation)
        return self._paginators[key]

    def list_known_regions(self, service: str) -> list[str]:
        """Return the regions of the default region's partition in which botocore knows a service."""
        partition = self.retrying_client(service).meta.partition
        with self._lock:
            return list(self._session.get_available_regions(service, partition))

    @property
    def region(self) -> str:
        """The default region: the argument, then the environment or profile, then us-east-1."""
        return self._region or self._session.region_name or "us-east-1"

    @property
    def role_arn(self) -> str | None:
        """The role that these clients assume, if any."""
        if self._role is None:
            return None
        return self._role.arn

    @property
    def ca_bundle(self) -> str | None:
        """The path of the certificates that the clients trust, or None for botocore's own.

        As in botocore, the order is AWS_CA_BUNDLE, the profile's `ca_bundle`, and REQUESTS_CA_BUNDLE.
        """
        # boto3 has no public accessor for its botocore session.
        configured: str | None = self._session._session.get_config_variable("ca_bundle")
        return configured or os.environ.get("REQUESTS_CA_BUNDLE")

    def export_mfa_session(self) -> dict[str, str]:
        """Return the credentials as environment variables if the profile needs an MFA code, or else {}."""
        if "mfa_serial" not in self._session._session.get_scoped_config():
            return {}
        credentials = self._session.get_credentials().get_frozen_credentials()
        return {
            "AWS_ACCESS_KEY_ID": credentials.access_key,
            "AWS_SECRET_ACCESS_KEY": credentials.secret_key,
            "AWS_SESSION_TOKEN": credentials.token or "",
        }

    @cached_property
    def account_id(self) -> str:
        """The caller's account id. Raises CredentialsError or ConfigurationError if the request fails."""
        return self._get_identity("Account")

    @cached_property
    def caller_arn(self) -> str:
        """The caller's ARN. Raises like `account_id`."""
        return self._get_identity("Arn")

    def _get_identity(self, field: str) -> str:
        from botocore.exceptions import BotoCoreError, ClientError

        try:
            with self._identity_lock:  # `cached_property` has no lock, so each thread would send the request.
                if field not in self._identity:
                    sts = self._get_client(ClientKind.IDENTITY, "sts", self.region)
                    self._identity = sts.get_caller_identity()
            return self._identity[field]
        except (BotoCoreError, ClientError, LookupError, ValueError) as error:
            if problem := describe_credential_error(error):
                raise CredentialsError(f"{problem}.") from error
            raise ConfigurationError(
                f"sts:GetCallerIdentity failed ({type(error).__name__}: {error}). "
                "Check your credentials, profile and endpoint."
            ) from error

    def _get_client(self, kind: ClientKind, service: str, region: str) -> Any:
        key = (kind, service, region)
        if key not in self._clients:
            with self._lock:
                if key not in self._clients:  # Another thread may have created it meanwhile.
                    self._clients[key] = self._create_client(kind, service, region)
        return self._clients[key]

    def _create_client(self, kind: ClientKind, service: str, region: str) -> Any:
        config = build_config(kind)
        client = self._session.client(service, region_name=region, config=config)
        share_tls_context(client)
        client.meta.events.register("before-send", self._check_deadline)
        client.meta.events.register("response-received", partial(self._count_throttle, service, region))
        if is_file_limit_low():
            # This closes only idle connections. The next request opens a new one.
            client.meta.events.register("after-call", lambda **_: client.close())
        if kind is ClientKind.RETRYING:
            from driftwarden.aws.validation.retries import retry_transient_error, stop_retrying_timeouts

            client.meta.events.register("needs-retry", stop_retrying_timeouts)
            client.meta.events.register_last("needs-retry", retry_transient_error)
        return client

    @property
    def _session(self) -> Session:
        with self._lock:
            if self._cached_session is None:
                self._cached_session = self._create_session()
            return self._cached_session

    def _create_session(self) -> Session:
        # Imported lazily, so that offline commands do not load boto3.
        from driftwarden.aws.sessions import create_session, fetch_role_credentials

        if self._role is None:
            return create_session(self._profile)
        caller, role_arn, options = self._role
        # STS in an opt-in region rejects callers from accounts that have not enabled it. A token from the
        # caller's own region is valid in all regions (IAM User Guide, "Manage AWS STS in an AWS Region").
        region = caller._session.region_name or self._region or caller.region
        get_sts = partial(caller._get_client, ClientKind.IDENTITY, "sts", region)
        credentials = fetch_role_credentials(caller._session, get_sts, role_arn, options)
        return create_session(self._profile, credentials)


def get_default_clients(region: str | None = None) -> Clients:
    """Return the clients for the process's own credentials, cached across Lambda invocations."""
    if region in _default_clients:
        return _default_clients[region]

    if region:
        clients = get_default_clients()
        if region != clients.region:
            clients = clients.for_region(region)
    else:
        clients = Clients()
    _default_clients[region] = clients
    return clients


def close_default_connections() -> None:
    """Close connections left from the previous Lambda invocation.

    Call this before any thread uses the shared clients.
    """
    for clients in _default_clients.values():
        clients.close_connections()


_default_clients: dict[str | None, Clients] = {}


def build_session_name(*parts: str) -> str:
    """Build a valid STS role session name, such as `driftwarden-revert-Shop-Queue`."""
    name = "-".join(("driftwarden", *parts))
    return re.sub(r"[^\w+=,.@-]", "-", name, flags=re.ASCII)[:64]
