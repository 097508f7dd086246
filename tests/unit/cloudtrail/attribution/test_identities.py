"""Who made a request: the key of the identity, its name, and whether it is a tool."""

from dataclasses import replace

from driftwarden.cloudtrail.attribution.events import parse_write_event
from driftwarden.wording.description import describe_author
from tests.support.scan.cloudtrail_records import Record, build_role_session
from tests.support.tables import table

OWN = "111122223333"
OTHER = "444455556666"
SSO = "AWSReservedSSO_Ops_1a"


def use_role(role: str = "Admin", session: str = "job", account: str = OWN, mfa: object = "false") -> Record:
    identity = build_role_session(role, account, session)
    identity["sessionContext"]["attributes"] = {"mfaAuthenticated": mfa}
    return {"userIdentity": identity, "userAgent": "aws-cli/2.31"}


def sign(**identity: object) -> Record:
    return {"userIdentity": identity}


ISSUED_BY_ANN = {"sessionIssuer": {"arn": f"arn:aws:iam::{OWN}:user/ann", "userName": "ann"}}
PERSON = (f"{OWN}:role/Admin/job", "job (role Admin)")


@table(
    "record, key, name",
    {
        "tool": (use_role(), f"{OWN}:role/Admin", "role Admin"),
        "other session of a tool": (use_role(session="run-7"), f"{OWN}:role/Admin", "role Admin"),
        "session that names a version": (use_role(session="app@1.2"), f"{OWN}:role/Admin", "role Admin"),
        "role with a path": (use_role("ci/Admin"), f"{OWN}:role/Admin", "role Admin"),
        "tool of another account": (use_role(account=OTHER), f"{OTHER}:role/Admin", f"role {OTHER}/Admin"),
        "MFA": (use_role(mfa="true"), *PERSON),
        "MFA as a boolean": (use_role(mfa=True), *PERSON),
        "browser": (use_role() | {"userAgent": "Mozilla/5.0 (X11; Linux) Firefox/133.0"}, *PERSON),
        "AWS Internal": (use_role() | {"userAgent": "AWS Internal"}, *PERSON),
        "console": (use_role() | {"sessionCredentialFromConsole": "true"}, *PERSON),
        "on behalf of a user": (
            sign(**use_role()["userIdentity"], onBehalfOf={"userId": "u-1"}),
            PERSON[0],
            "Identity Center user u-1 (role Admin)",
        ),
        "email address": (use_role(session="a@b.org"), f"{OWN}:role/Admin/a@b.org", "a@b.org (role Admin)"),
        "Identity Center": (use_role(SSO, "ann"), f"{OWN}:role/{SSO}/ann", f"ann (role {SSO})"),
        "person of another account": (
            use_role(account=OTHER, mfa="true"),
            f"{OTHER}:role/Admin/job",
            f"job (role {OTHER}/Admin)",
        ),
        "session without an issuer": (
            sign(type="AssumedRole", arn=f"arn:aws:sts::{OWN}:assumed-role/Admin/job"),
            f"{OWN}:role/Admin",
            "job (role Admin)",
        ),
        "issuer without a session": (
            sign(type="AssumedRole", sessionContext=use_role()["userIdentity"]["sessionContext"]),
            f"{OWN}:role/Admin",
            "role Admin",
        ),
        "user named like a role": (
            sign(type="IAMUser", userName="Admin", accountId=OWN),
            f"{OWN}:user/Admin",
            "Admin",
        ),
        "user without a name": (sign(arn=f"arn:aws:iam::{OWN}:user/ops/ann"), f"{OWN}:user/ann", "ann"),
        "user of another account": (
            sign(type="IAMUser", userName="ann", accountId=OTHER),
            f"{OTHER}:user/ann",
            f"ann (account {OTHER})",
        ),
        "federated session": (
            sign(
                type="FederatedUser", arn=f"arn:aws:sts::{OWN}:federated-user/x", sessionContext=ISSUED_BY_ANN
            ),
            f"{OWN}:user/ann",
            "x (federated by ann)",
        ),
        "Identity Center user": (
            sign(type="IdentityCenterUser", accountId=OWN, onBehalfOf={"userId": "u-1"}),
            f"{OWN}:user/u-1",
            "Identity Center user u-1",
        ),
        "another account": (
            sign(type="AWSAccount", accountId=OTHER, principalId="AROA1:job"),
            f"{OTHER}:user/AROA1",
            f"account {OTHER}",
        ),
        "root": (sign(type="Root", accountId=OWN), f"{OWN}:root", "the account's root user"),
        "service": (
            sign(type="AWSService", invokedBy="fms.amazonaws.com"),
            "service/fms.amazonaws.com",
            "AWS service fms.amazonaws.com",
        ),
        "unknown type": (sign(type="Unknown"), ":user/", "Unknown"),
    },
)
def test_identity(record: Record, key: str, name: str) -> None:
    writer = parse_write_event(record).to_writer(OWN, str)
    assert (writer.key, writer.name, writer.is_tool) == (key, name, name.startswith("role "))


@table(
    "record, text",
    {
        "user": (sign(type="IAMUser", userName="ci-legacy"), "ci-legacy (IAM user)"),
        "user named root": (sign(type="IAMUser", userName="root"), "root (IAM user)"),
        "masked user": (sign(type="IAMUser", userName="hunter2"), "***"),
        "other account": (sign(type="AWSAccount", accountId=OTHER), f"account {OTHER}"),
        "tool": (use_role(), "role Admin"),
        "person with a role": (use_role(mfa="true"), "job (role Admin)"),
        "root": (sign(type="Root"), "the account's root user"),
        "root session": (sign(type="Root", sessionContext={"sourceIdentity": "ann"}), "ann (Root)"),
        "service": (sign(type="AWSService", invokedBy="fms.amazonaws.com"), "AWS service fms.amazonaws.com"),
        "federated": (
            sign(type="FederatedUser", arn="/x", sessionContext=ISSUED_BY_ANN),
            "x (federated by ann)",
        ),
        "directory": (sign(type="Directory", userName="ann"), "ann (Directory)"),
        "unknown type": (sign(type="Unknown"), "Unknown"),
        "no identity": (sign(), "unknown principal"),
    },
)
def test_only_an_iam_user_is_shown_as_an_iam_user(record: Record, text: str) -> None:
    writer = parse_write_event(record).to_writer(OWN, lambda text: text.replace("hunter2", "***"))
    assert describe_author([writer.name], "exact") == f"by {text}"
    assert "IAM user" not in repr(writer)


def test_source_identity_does_not_mark_a_person() -> None:
    record = use_role()
    record["userIdentity"]["sessionContext"]["sourceIdentity"] = "ann"
    assert parse_write_event(record).to_writer(OWN, str).is_tool


def test_event_without_an_identity_keeps_its_caller() -> None:
    event = replace(parse_write_event(use_role(account=OTHER)), identity="", account="")
    writer = event.to_writer(OWN, str)
    assert (writer.key, writer.name) == ("job", f"role {OTHER}/Admin")


def test_secret_in_a_name_is_masked_and_makes_no_tool() -> None:
    event = parse_write_event(use_role("hunter2", "hunter2"))
    writer = event.to_writer(OWN, lambda text: text.replace("hunter2", "***"))
    assert not writer.is_tool
    assert "hunter2" not in repr(writer)


@table(
    "region, host",
    {
        "commercial": ("eu-west-1", "eu-west-1.console.aws.amazon.com"),
        "GovCloud": ("us-gov-west-1", "console.amazonaws-us-gov.com"),
        "China": ("cn-north-1", "console.amazonaws.cn"),
    },
)
def test_event_is_linked_in_its_own_region_and_partition(region: str, host: str) -> None:
    writer = parse_write_event(use_role() | {"awsRegion": region, "eventID": "e-1"}).to_writer(OWN, str)
    assert writer.url == f"https://{host}/cloudtrailv2/home?region={region}#/events/e-1"
