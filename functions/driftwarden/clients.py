"""AWS clients, created lazily and cached per service, region and retry policy."""

from __future__ import annotations

import ipaddress
import os
import re
import threading
from collections import Counter
from functools import cached_property, partial
from typing import TYPE_CHECKING, Any
from urllib.parse import urlsplit

from driftwarden.errors import ConfigurationError, RoleNotAssumed
from driftwarden.refusals import THROTTLED
from driftwarden.tls import share_context

if TYPE_CHECKING:
    from botocore.config import Config
    from botocore.session import Session

MAX_CONNECTIONS = 32
"""One per thread that may share a client; a smaller pool would discard connections."""

EXTERNAL_ID = "DRIFTWARDEN_EXTERNAL_ID"
"""Environment variable with the optional external id for sts:AssumeRole."""

_ATTEMPTS = {"read": 10, "write": 1, "identity": 4, "call": 1}
"""By client purpose. The identity call comes first, so it fails fast if AWS is unreachable."""
_PATIENCE = {"call": 900}
"""Seconds, by client purpose. The default is 30."""


class Clients:
    """A thread-safe cache of the clients for one set of credentials.

    Args:
        region: Default region.
        profile: AWS profile name.
        role_arn: Role to assume before the first client is created.
        session_policy: JSON policy that restricts the assumed role.
        session_name: Role session name, shown in CloudTrail.
    """

    def __init__(
        self,
        *,
        region: str | None = None,
        profile: str | None = None,
        role_arn: str | None = None,
        session_policy: str | None = None,
        session_name: str = "driftwarden",
    ) -> None:
        self._region = region
        self._profile = profile
        self._role_arn = role_arn
        self._session_policy = session_policy
        self._session_name = session_name
        self._clients: dict[tuple[str, str, str], Any] = {}
        self._paginators: dict[tuple[str, str, str], Any] = {}
        self._throttled: Counter[tuple[str, str, str]] = Counter()
        self._made: Session | None = None
        self._lock = threading.RLock()

    def reader(self, service: str, region: str | None = None) -> Any:
        """Return a client for requests that are safe to retry (standard mode, ten attempts)."""
        return self._client("read", service, region or self.region)

    def writer(self, service: str, region: str | None = None) -> Any:
        """Return a client that never retries, for writes that may not be idempotent."""
        return self._client("write", service, region or self.region)

    def caller(self, service: str, region: str | None = None) -> Any:
        """Return a client for synchronous Lambda invocations (one attempt, 900-second timeout)."""
        return self._client("call", service, region or self.region)

    def hang_up(self) -> None:
        """Close all connections and reset the throttle counts.

        Connections can die while Lambda freezes the process, which would fail a single-attempt write.
        """
        for client in [*self._clients.values()]:
            client.close()
        self._throttled.clear()

    def throttled(self, service: str, operation: str, region: str) -> int:
        """Return the number of throttled responses for an operation, including retries."""
        return self._throttled[service, operation, region]

    def _watch(self, service: str, region: str, parsed_response: Any, event_name: str, **_: Any) -> None:
        error = parsed_response.get("Error") if parsed_response else None
        if error and str(error.get("Code", "")) in THROTTLED:
            self._throttled[service, event_name.rpartition(".")[2], region] += 1

    def paginator(self, service: str, operation: str, region: str | None = None) -> Any:
        """Return the retrying client's paginator for a method such as `list_role_policies`.

        Created under a lock because a session's first paginator lists botocore's whole data directory.
        """
        key = (service, operation, region or self.region)
        found = self._paginators.get(key)
        if found is None:
            with self._lock:
                found = self._paginators.get(key) or self.reader(service, region).get_paginator(operation)
                self._paginators[key] = found
        return found

    @property
    def region(self) -> str:
        """The default region: the argument, then the environment or profile, then us-east-1."""
        return self._region or self._session.get_config_variable("region") or "us-east-1"

    @cached_property
    def account_id(self) -> str:
        """The caller's account id. Raises ConfigurationError if sts:GetCallerIdentity fails."""
        from botocore.exceptions import BotoCoreError, ClientError

        try:
            return str(self._client("identity", "sts", self.region).get_caller_identity()["Account"])
        except (BotoCoreError, ClientError, LookupError, ValueError) as error:
            raise ConfigurationError(
                f"sts:GetCallerIdentity failed ({type(error).__name__}: {error}). "
                "Check your credentials, profile and endpoint."
            ) from error

    def _client(self, purpose: str, service: str, region: str) -> Any:
        key = (purpose, service, region)
        client = self._clients.get(key)
        if client is None:
            with self._lock:
                client = self._clients.get(key)
                if client is None:
                    config = _config(
                        self._session,
                        max_attempts=_ATTEMPTS[purpose],
                        patience=_PATIENCE.get(purpose, 30),
                    )
                    client = self._session.create_client(service, region_name=region, config=config)
                    share_context(client)
                    client.meta.events.register("response-received", partial(self._watch, service, region))
                    if purpose == "read":
                        from driftwarden.trust import repeat_anyway

                        client.meta.events.register_last("needs-retry", repeat_anyway)
                    self._clients[key] = client
        return client

    @property
    def _session(self) -> Session:
        with self._lock:
            if self._made is None:
                self._made = self._new_session()
            return self._made

    def _new_session(self) -> Session:
        from botocore.exceptions import BotoCoreError

        from driftwarden.service_models import read_sooner
        from driftwarden.trust import checked_session

        session = read_sooner(checked_session())
        session.set_config_variable("profile", self._profile)
        session.set_config_variable("region", self._region)
        try:
            # Fail here, with a clear message, if the profile does not exist.
            session.get_scoped_config()
        except BotoCoreError as error:
            raise ConfigurationError(
                f"{error}. Name a profile that exists in the AWS configuration."
            ) from error
        return self._assume(session, self._role_arn) if self._role_arn else session

    def _assume(self, session: Session, role_arn: str) -> Session:
        from botocore.exceptions import BotoCoreError, ClientError

        from driftwarden.service_models import read_sooner
        from driftwarden.trust import checked_session

        config = _config(session, max_attempts=_ATTEMPTS["identity"])
        try:
            policy = {"Policy": self._session_policy} if self._session_policy else {}
            external = os.environ.get(EXTERNAL_ID)
            answer = session.create_client("sts", config=config).assume_role(
                RoleArn=role_arn,
                RoleSessionName=self._session_name,
                **policy,
                **({"ExternalId": external} if external else {}),
            )
        except (BotoCoreError, ClientError, ValueError) as error:
            raise RoleNotAssumed(
                f"The role {role_arn} could not be assumed ({type(error).__name__}: {error}). "
                "Allow the caller sts:AssumeRole on it and name the caller in its trust policy."
            ) from error
        keys = answer["Credentials"]
        assumed = read_sooner(checked_session())
        assumed.set_credentials(keys["AccessKeyId"], keys["SecretAccessKey"], keys["SessionToken"])
        assumed.set_config_variable("region", session.get_config_variable("region"))
        return assumed


def own_clients(region: str | None = None) -> Clients:
    """Return the clients for the process's own credentials, cached across Lambda invocations."""
    if region not in _own:
        _own[region] = Clients(region=region)
    return _own[region]


def hang_up_own() -> None:
    """Close connections left from the previous Lambda invocation.

    Call this before any thread uses the shared clients.
    """
    for clients in _own.values():
        clients.hang_up()


_own: dict[str | None, Clients] = {}


def session_name(*parts: str) -> str:
    """Build a valid STS role session name, such as `driftwarden-revert-Shop-Queue`."""
    return re.sub(r"[^\w+=,.@-]", "-", "-".join(("driftwarden", *parts)), flags=re.ASCII)[:64]


def _config(session: Session, *, max_attempts: int, patience: int = 30) -> Config:
    from botocore.config import Config

    from driftwarden.version import __version__

    return Config(
        retries={"mode": "standard", "total_max_attempts": max_attempts},
        max_pool_connections=MAX_CONNECTIONS,
        connect_timeout=5,
        read_timeout=patience,
        # Stops NAT gateways and proxies from dropping the connection during a long invocation.
        tcp_keepalive=True,
        # An explicit user agent is not rebuilt for every request.
        user_agent=session.user_agent(),
        user_agent_extra=f"driftwarden/{__version__}",
        s3={"addressing_style": "path"} if _endpoint_is_an_address() else None,
    )


def _endpoint_is_an_address() -> bool:
    """Detect an IP or localhost endpoint, where virtual-hosted S3 addressing cannot work."""
    host = urlsplit(os.environ.get("AWS_ENDPOINT_URL_S3") or os.environ.get("AWS_ENDPOINT_URL", "")).hostname
    if host is None:
        return False
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return host == "localhost"
    return True
