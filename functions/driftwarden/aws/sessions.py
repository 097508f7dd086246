"""boto3 sessions that validate responses and refresh assumed-role credentials."""

import os
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

import boto3
from botocore.credentials import AssumeRoleCredentialFetcher, CredentialResolver, RefreshableCredentials
from botocore.exceptions import BotoCoreError, ClientError, NoCredentialsError

from driftwarden.aws.error_codes import describe_credential_error, format_aws_error
from driftwarden.aws.errors import is_server_error
from driftwarden.aws.service_models import get_model_loader
from driftwarden.aws.validation.session import create_validating_session
from driftwarden.core.errors import ConfigurationError, CredentialsError, RoleNotAssumed


def create_session(profile: str | None, credentials: RefreshableCredentials | None = None) -> boto3.Session:
    """Create a session with a profile's settings. By default, it uses the standard credential chain.

    Raises:
        ConfigurationError: The profile does not exist, or the AWS configuration file is invalid.
    """
    try:
        session = create_validating_session()
        session.set_config_variable("profile", profile)
        session.get_scoped_config()
    except BotoCoreError as error:
        raise ConfigurationError(f"{error}. Use a profile that exists in the AWS configuration.") from error
    if credentials:
        provider = SimpleNamespace(METHOD=credentials.method, load=lambda: credentials)
        session.register_component("credential_provider", CredentialResolver([provider]))
    # boto3 reads only AWS_DEFAULT_REGION; cdkd, the CDK and the AWS CLI prefer AWS_REGION.
    wrapped = boto3.Session(botocore_session=session, region_name=os.environ.get("AWS_REGION") or None)
    session.register_component("data_loader", get_model_loader(session.get_config_variable("data_path")))
    return wrapped


def fetch_role_credentials(
    caller: boto3.Session, get_sts: Callable[[], Any], role_arn: str, options: dict[str, str]
) -> RefreshableCredentials:
    """Call sts:AssumeRole now, and again before the credentials expire.

    Args:
        caller: Session of the caller.
        get_sts: Returns that session's STS client.
        role_arn: Role to assume.
        options: Other AssumeRole parameters, such as `RoleSessionName` and `Policy`.

    Raises:
        CredentialsError: The caller has no valid credentials.
        RoleNotAssumed: The first AssumeRole request failed.
    """
    try:
        sts = get_sts()
        credentials = caller.get_credentials()
        if credentials is None:
            raise NoCredentialsError
        # The fetcher would create a client for each role, and a session cannot do that in several threads.
        fetcher = AssumeRoleCredentialFetcher(lambda *_, **__: sts, credentials, role_arn, options)
        fetch = fetcher.fetch_credentials
        return RefreshableCredentials.create_from_metadata(fetch(), fetch, "assume-role")
    except (BotoCoreError, ClientError, ValueError) as error:
        if problem := describe_credential_error(error):
            raise CredentialsError(f"{problem}.") from error
        advice = "Allow the caller sts:AssumeRole on it and name the caller in its trust policy."
        if is_server_error(error):
            advice = "Try again later."
        raise RoleNotAssumed(
            f"The role {role_arn} could not be assumed ({format_aws_error(error)}). {advice}"
        ) from error
