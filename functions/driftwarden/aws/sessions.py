"""boto3 sessions that validate responses and refresh assumed-role credentials."""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache, partial

import boto3
from botocore.config import Config
from botocore.credentials import (
    AssumeRoleCredentialFetcher,
    CredentialProvider,
    CredentialResolver,
    RefreshableCredentials,
)
from botocore.exceptions import BotoCoreError, ClientError, NoCredentialsError
from botocore.loaders import create_loader
from botocore.session import Session

from driftwarden.aws.error_codes import describe_credential_error
from driftwarden.aws.validation import create_validating_session
from driftwarden.core.errors import ConfigurationError, CredentialsError, RoleNotAssumed


def create_session(*, region: str | None, profile: str | None) -> boto3.Session:
    """Create a session that uses the default credential chain.

    Raises:
        ConfigurationError: The profile does not exist, or the AWS configuration file is invalid.
    """
    try:
        session = create_validating_session()
        session.set_config_variable("profile", profile)
        session.get_scoped_config()
    except BotoCoreError as error:
        raise ConfigurationError(f"{error}. Use a profile that exists in the AWS configuration.") from error
    return _wrap_session(session, region)


def assume_role(
    source: boto3.Session, role_arn: str, options: Mapping[str, str], config: Config
) -> boto3.Session:
    """Create a session for a role. It calls sts:AssumeRole now, and again before the credentials expire.

    Args:
        source: Session of the caller.
        role_arn: Role to assume.
        options: Other AssumeRole parameters, such as `RoleSessionName` and `Policy`.
        config: Configuration of the STS client.

    Raises:
        CredentialsError: The caller has no valid credentials.
        RoleNotAssumed: The first AssumeRole request failed.
    """
    session = create_validating_session()
    provider = _RoleCredentialProvider(source, role_arn, options, config)
    session.register_component("credential_provider", CredentialResolver([provider]))
    try:
        session.get_credentials()
    except (BotoCoreError, ClientError, ValueError) as error:
        if problem := describe_credential_error(error):
            raise CredentialsError(f"{problem}.") from error
        raise RoleNotAssumed(
            f"The role {role_arn} could not be assumed ({type(error).__name__}: {error}). "
            "Allow the caller sts:AssumeRole on it and name the caller in its trust policy."
        ) from error
    return _wrap_session(session, source.region_name)


_get_loader = cache(create_loader)


def _wrap_session(session: Session, region: str | None) -> boto3.Session:
    wrapped = boto3.Session(botocore_session=session, region_name=region)
    # Without a shared loader, each assumed role would hold its own copy of every service model.
    session.register_component("data_loader", _get_loader(session.get_config_variable("data_path")))
    return wrapped


class _RoleCredentialProvider(CredentialProvider):  # type: ignore[misc]
    METHOD = "assume-role"

    def __init__(
        self, source: boto3.Session, role_arn: str, options: Mapping[str, str], config: Config
    ) -> None:
        super().__init__(source)
        self._role_arn, self._options, self._config = role_arn, dict(options), config

    def load(self) -> RefreshableCredentials:
        credentials = self.session.get_credentials()
        if credentials is None:
            raise NoCredentialsError
        create_client = partial(self.session.client, config=self._config)
        fetch = AssumeRoleCredentialFetcher(
            create_client, credentials, self._role_arn, self._options
        ).fetch_credentials
        return RefreshableCredentials.create_from_metadata(fetch(), fetch, self.METHOD)
