"""Credentials that can be added to a user, and members that can be added to a group."""

from typing import Final

from driftwarden.core.credential_ids import hash_credential_id
from driftwarden.resources.spec.children import (
    Child,
    ChildCollection,
    ChildRead,
    DeclaredBy,
    Removal,
    list_call,
)
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.resources.spec.writes import Write

_USER: Final = {"UserName": "{id}"}
_ARNS: Final = ("arn:{partition}:iam::{account}:user/{id}", "arn:{partition}:iam::{account}:user/*/{id}")
_LIST_KEYS = list_call("ListAccessKeys", _USER, "AccessKeyMetadata")
_UNUSABLE: Final = ("Expired", "Inactive")
_GET_LOGIN = Call(
    "GetLoginProfile",
    _USER,
    result_path="LoginProfile",
    when=lambda read: "LoginProfile" not in read.properties,
)


def _list_login_profiles(read: ChildRead) -> list[Child]:
    if profile := read.fetch(_GET_LOGIN):
        return [profile]
    return []


def _build_credentials(name: str, listing: Call, identity: str, created_by: str) -> ChildCollection:
    """Declare a kind of credential that no template can declare."""
    return ChildCollection(
        name=name,
        calls=(listing,),
        identity=lambda credential: credential[identity][-8:],
        omit=(identity, "CertificateBody"),
        is_implicit=lambda credential, _: credential["Status"] != "Active",
        is_optional=True,
        is_costly=True,
        created_by=created_by,
        effect="An added credential gives long-term access as this user",
        removal="templates cannot declare this kind of credential, so it may have been added on purpose and "
        "be in use",
    )


USER_CHILDREN = (
    ChildCollection(
        name="AccessKeys",
        calls=(_LIST_KEYS,),
        # An inactive key gives no access, and deactivating a key must end its finding.
        list_children=lambda read: [key for key in read.fetch(_LIST_KEYS) if key["Status"] not in _UNUSABLE],
        # Reports mask whole key ids.
        identity=lambda key: key["AccessKeyId"][-8:],
        declared_by=(
            DeclaredBy(
                "AWS::IAM::AccessKey",
                keys=lambda record: [hash_credential_id(record.physical_id)],
                child_key=lambda key: hash_credential_id(key["AccessKeyId"]),
            ),
        ),
        created_by="CreateAccessKey",
        effect="An added access key gives long-term access as this user",
        removal=Removal(
            Write("UpdateAccessKey", {**_USER, "AccessKeyId": "{child.AccessKeyId}", "Status": "Inactive"}),
            resources=_ARNS,
            warning="the key is deactivated, not deleted, and requests signed with it fail",
            allows_bulk_revert=True,
        ),
    ),
    ChildCollection(
        name="ConsoleLogin",
        calls=(_GET_LOGIN,),
        list_children=_list_login_profiles,
        omit=("PasswordResetRequired",),
        created_by="CreateLoginProfile",
        effect="The user can now sign in to the console",
        removal=Removal(
            Write("DeleteLoginProfile", _USER),
            resources=_ARNS,
            warning="the user can no longer sign in to the console",
            allows_bulk_revert=True,
        ),
    ),
    _build_credentials(
        "ServiceLogins",
        Call("ListServiceSpecificCredentials", _USER, result_path="ServiceSpecificCredentials"),
        "ServiceSpecificCredentialId",
        "CreateServiceSpecificCredential",
    ),
    _build_credentials(
        "SshPublicKeys",
        list_call("ListSSHPublicKeys", _USER, "SSHPublicKeys"),
        "SSHPublicKeyId",
        "UploadSSHPublicKey",
    ),
    _build_credentials(
        "SigningCertificates",
        list_call("ListSigningCertificates", _USER, "Certificates"),
        "CertificateId",
        "UploadSigningCertificate",
    ),
)


def _is_stack_user(user: Child, read: ChildRead) -> bool:
    """Match a user of the same stack, whose memberships are compared as its `Groups` property."""
    return any(
        (other.resource_type, other.physical_id) == ("AWS::IAM::User", user["UserName"])
        for other in read.siblings.values()
    )


GROUP_CHILDREN = (
    ChildCollection(
        name="Members",
        calls=(list_call("GetGroup", {"GroupName": "{id}"}, "Users"),),
        identity="UserName",
        omit=("CreateDate", "PasswordLastUsed"),
        declared_by=(
            DeclaredBy("AWS::IAM::User", parent="Groups", ignore_case=True),
            DeclaredBy(
                "AWS::IAM::UserToGroupAddition",
                parent="GroupName",
                keys=lambda record: [
                    str(name).lower() for name in list_or_empty(record.properties.get("Users"))
                ],
                child_key=lambda user: user["UserName"].lower(),
                ignore_case=True,
            ),
        ),
        is_implicit=_is_stack_user,
        created_by="AddUserToGroup",
        effect="An added member has all permissions of the group",
        removal=Removal(
            Write("RemoveUserFromGroup", {"GroupName": "{id}", "UserName": "{child.UserName}"}),
            resources=(
                "arn:{partition}:iam::{account}:group/{id}",
                "arn:{partition}:iam::{account}:group/*/{id}",
            ),
            warning="the group's grants and denials no longer apply to the user",
            allows_bulk_revert=True,
        ),
    ),
)
