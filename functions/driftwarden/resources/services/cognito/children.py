"""App clients, identity providers and groups of a user pool, and the secrets of an app client."""

from typing import Final

from driftwarden.core.severity import SeverityLevel
from driftwarden.resources.spec.children import (
    Child,
    ChildCollection,
    ChildRead,
    DeclaredBy,
    Removal,
    list_call,
)
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.tagging_api import build_arn_template
from driftwarden.resources.spec.writes import Write

POOL_ID: Final = {"UserPoolId": "{id}"}
_POOL_ARNS = (build_arn_template("cognito-idp", "userpool/{id}"),)
_TIMESTAMPS = ("CreationDate", "LastModifiedDate")
_DESCRIBE_CLIENT = Call("DescribeUserPoolClient", POOL_ID, result_path="UserPoolClient")
_DESCRIBE_PROVIDER = Call("DescribeIdentityProvider", POOL_ID, result_path="IdentityProvider")


def _is_provider_group(group: Child, read: ChildRead) -> bool:
    """Recognize the group without a role that Cognito creates for the users of each identity provider."""
    return group["GroupName"].startswith(f"{read.id}_") and not group.get("RoleArn")


USER_POOL_CHILDREN = (
    ChildCollection(
        name="Clients",
        calls=(
            list_call("ListUserPoolClients", {**POOL_ID, "MaxResults": 60}, "UserPoolClients"),
            _DESCRIBE_CLIENT,
        ),
        identity="ClientId",
        describe=lambda client, read: read.fetch(_DESCRIBE_CLIENT, ClientId=client["ClientId"]) or {},
        omit=(*_TIMESTAMPS, "ClientSecret"),
        declared_by=(
            DeclaredBy("AWS::Cognito::UserPoolClient"),
            # OpenSearch Service creates a client for the dashboards of a domain that uses the pool.
            *(
                DeclaredBy(
                    f"AWS::{service}::Domain",
                    parent="CognitoOptions.UserPoolId",
                    keys=lambda _: ["AmazonOpenSearchService", "AWSElasticsearch"],
                    child_key=lambda client: client.get("ClientName", "").partition("-")[0],
                )
                for service in ("OpenSearchService", "Elasticsearch")
            ),
        ),
        created_by="CreateUserPoolClient",
        effect="An added app client can obtain tokens from the pool",
        removal=Removal(
            Write("DeleteUserPoolClient", {**POOL_ID, "ClientId": "{child.ClientId}"}),
            resources=_POOL_ARNS,
            warning="sign-in through the app client fails, and the client id cannot be restored",
        ),
    ),
    ChildCollection(
        name="IdentityProviders",
        calls=(list_call("ListIdentityProviders", POOL_ID, "Providers"), _DESCRIBE_PROVIDER),
        identity="ProviderName",
        describe=lambda provider, read: (
            read.fetch(_DESCRIBE_PROVIDER, ProviderName=provider["ProviderName"]) or {}
        ),
        omit=_TIMESTAMPS,
        declared_by=(
            DeclaredBy("AWS::Cognito::UserPoolIdentityProvider", parent="UserPoolId", keys="ProviderName"),
        ),
        created_by="CreateIdentityProvider",
        effect="Users of an added identity provider can sign in",
        removal=Removal(
            Write("DeleteIdentityProvider", {**POOL_ID, "ProviderName": "{child.ProviderName}"}),
            resources=_POOL_ARNS,
            warning="the provider's users can no longer sign in",
        ),
    ),
    ChildCollection(
        name="Groups",
        calls=(list_call("ListGroups", POOL_ID, "Groups"),),
        identity="GroupName",
        omit=_TIMESTAMPS,
        declared_by=(
            DeclaredBy("AWS::Cognito::UserPoolGroup", parent="UserPoolId"),
            DeclaredBy("AWS::Cognito::UserPoolGroup", parent="UserPoolId", keys="GroupName"),
        ),
        is_presumed=_is_provider_group,
        created_by="CreateGroup",
        level=SeverityLevel.MEDIUM,
        effect="An added group can give its members other claims or a role",
        removal="deleting a group would also delete its memberships",
    ),
)


_CLIENT_ID: Final = {"UserPoolId": "{props.UserPoolId}", "ClientId": "{live.ClientId}"}
_LIST_SECRETS = Call("ListUserPoolClientSecrets", _CLIENT_ID, result_path="ClientSecrets")
_GET_FIRST_SECRET = Call("DescribeUserPoolClient", _CLIENT_ID, result_path="UserPoolClient.ClientSecret")


def _list_added_secrets(read: ChildRead) -> list[Child]:
    """List the secrets besides the one from the client's creation. A client without that one can get none.

    DescribeUserPoolClient returns only that secret, and none once it is deleted (DeleteUserPoolClientSecret
    reference).
    """
    if str(read.get("props.GenerateSecret", False)).lower() == "false":
        return []
    secrets = sorted(read.fetch(_LIST_SECRETS), key=lambda secret: secret["ClientSecretCreateDate"])
    if secrets and read.fetch(_GET_FIRST_SECRET):
        return secrets[1:]
    return secrets


CLIENT_SECRETS = ChildCollection(
    name="AddedSecrets",
    calls=(_LIST_SECRETS, _GET_FIRST_SECRET),
    list_children=_list_added_secrets,
    identity="ClientSecretId",
    omit=("ClientSecretValue",),
    is_optional=True,
    created_by="AddUserPoolClientSecret",
    effect="Whoever has an added secret can authenticate as this app client",
    removal="a deleted secret cannot be restored, and a rotation may have put it to use. Delete it with "
    "`aws cognito-idp delete-user-pool-client-secret`",
)
