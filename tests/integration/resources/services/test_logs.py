"""Reverts of CloudWatch Logs log groups."""

import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.remediation.model.plan import RefusalKind
from driftwarden.scan.settings import ScanSettings
from tests.support.memory.memory_aws import build_client_error
from tests.support.reverts.gaps import stub_operations
from tests.support.reverts.sandbox import ACCOUNT, REGION, Sandbox

NAME = "/shop/orders"
KEY = f"arn:aws:kms:{REGION}:{ACCOUNT}:key/1111"
OTHER_KEY = f"arn:aws:kms:{REGION}:{ACCOUNT}:key/2222"
ADDRESSES = "arn:aws:dataprotection::aws:data-identifier/EmailAddress"
MASKING = {
    "Name": "mask",
    "Version": "2021-06-01",
    "Statement": [
        {"Sid": "mask", "DataIdentifier": [ADDRESSES], "Operation": {"Deidentify": {"MaskConfig": {}}}}
    ],
}
FIELDS = {"Fields": ["orderId"]}


class LogGroupFixture:
    """A log group with in-memory stubs for the settings that moto lacks."""

    def __init__(self, sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch) -> None:
        self.sandbox = sandbox
        self.logs = sandbox.client("logs")
        self.extra: dict[str, Any] = {}
        self.documents: dict[str, str] = {}
        stub_operations(
            sandbox,
            monkeypatch,
            {
                "AssociateKmsKey": lambda p: self.extra.update(kmsKeyId=p["kmsKeyId"]),
                "DisassociateKmsKey": lambda p: self.extra.pop("kmsKeyId"),
                "PutLogGroupDeletionProtection": lambda p: self.extra.update(
                    deletionProtectionEnabled=p["deletionProtectionEnabled"]
                ),
                "PutBearerTokenAuthentication": lambda p: self.extra.update(
                    bearerTokenAuthenticationEnabled=p["bearerTokenAuthenticationEnabled"]
                ),
                "PutDataProtectionPolicy": lambda p: self.documents.update(protection=p["policyDocument"]),
                "DeleteDataProtectionPolicy": lambda p: self.documents.pop("protection"),
                "GetDataProtectionPolicy": lambda p: self._get_protection_policy(),
                "PutIndexPolicy": lambda p: self.documents.update(fields=p["policyDocument"]),
                "DeleteIndexPolicy": lambda p: self.documents.pop("fields"),
                "DescribeIndexPolicies": lambda p: {"indexPolicies": self._list_index_policies()},
            },
            amended={"DescribeLogGroups": self._amend_description},
        )
        self.logs.create_log_group(logGroupName=NAME, tags={"team": "shop"})

    def _amend_description(self, params: dict[str, Any], response: dict[str, Any]) -> dict[str, Any]:
        status = {"dataProtectionStatus": "ACTIVATED"} if "protection" in self.documents else {}
        return {"logGroups": [{**group, **status, **self.extra} for group in response["logGroups"]]}

    def _get_protection_policy(self) -> dict[str, Any]:
        if "protection" not in self.documents:
            raise build_client_error("ResourceNotFoundException", "GetDataProtectionPolicy")
        return {"policyDocument": self.documents["protection"]}

    def _list_index_policies(self) -> list[dict[str, Any]]:
        text = self.documents.get("fields")
        return [{"policyDocument": text, "source": "LOG_GROUP"}] if text else []

    def record_baseline(self) -> None:
        self.sandbox.record("Logs", "AWS::Logs::LogGroup", NAME, {"LogGroupName": NAME})

    def assert_round_trip(self, edit: Callable[[], object], *expect: str) -> list[tuple[str, dict[str, Any]]]:
        return self.sandbox.assert_round_trip("Logs", edit, expect=expect)


@pytest.fixture
def group(sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch) -> LogGroupFixture:
    sandbox.settings = ScanSettings(undeclared="drift", strict=False)
    return LogGroupFixture(sandbox, monkeypatch)


def test_changed_retention_is_put(group: LogGroupFixture) -> None:
    group.logs.put_retention_policy(logGroupName=NAME, retentionInDays=30)
    group.record_baseline()
    sent = group.assert_round_trip(
        lambda: group.logs.put_retention_policy(logGroupName=NAME, retentionInDays=14), "RetentionInDays"
    )
    assert sent == [("PutRetentionPolicy", {"logGroupName": NAME, "retentionInDays": 30})]


def test_unlimited_retention_deletes_policy(group: LogGroupFixture) -> None:
    group.record_baseline()
    sent = group.assert_round_trip(
        lambda: group.logs.put_retention_policy(logGroupName=NAME, retentionInDays=14), "RetentionInDays"
    )
    assert sent == [("DeleteRetentionPolicy", {"logGroupName": NAME})]


@pytest.mark.parametrize(
    ("recorded", "live", "warned"), [(30, 365, True), (30, None, True), (365, 30, False), (None, 30, False)]
)
def test_shorter_retention_warns(
    group: LogGroupFixture, recorded: int | None, live: int | None, warned: bool
) -> None:
    if recorded:
        group.logs.put_retention_policy(logGroupName=NAME, retentionInDays=recorded)
    group.record_baseline()
    if live:
        group.logs.put_retention_policy(logGroupName=NAME, retentionInDays=live)
    else:
        group.logs.delete_retention_policy(logGroupName=NAME)
    assert any("deleted" in text for text in group.sandbox.list_warnings()) is warned


def test_kms_key_is_reverted_or_removed(group: LogGroupFixture) -> None:
    group.extra["kmsKeyId"] = KEY
    group.record_baseline()
    sent = group.assert_round_trip(lambda: group.extra.update(kmsKeyId=OTHER_KEY), "KmsKeyId")
    assert sent == [("AssociateKmsKey", {"logGroupName": NAME, "kmsKeyId": KEY})]
    del group.extra["kmsKeyId"]
    group.record_baseline()
    sent = group.assert_round_trip(lambda: group.extra.update(kmsKeyId=KEY), "KmsKeyId")
    assert sent == [("DisassociateKmsKey", {"logGroupName": NAME})]


@pytest.mark.parametrize(
    ("field", "operation"),
    [
        ("DeletionProtectionEnabled", "PutLogGroupDeletionProtection"),
        ("BearerTokenAuthenticationEnabled", "PutBearerTokenAuthentication"),
    ],
)
@pytest.mark.parametrize("recorded", [True, False])
def test_boolean_setting_is_reverted(
    group: LogGroupFixture, field: str, operation: str, recorded: bool
) -> None:
    name = field[0].lower() + field[1:]
    group.extra[name] = recorded
    group.record_baseline()
    sent = group.assert_round_trip(lambda: group.extra.update({name: not recorded}), field)
    assert sent == [(operation, {"logGroupIdentifier": NAME, name: recorded})]


@pytest.mark.parametrize(
    ("document_key", "document", "put", "delete", "expect"),
    [
        (
            "protection",
            MASKING,
            "PutDataProtectionPolicy",
            "DeleteDataProtectionPolicy",
            "DataProtectionPolicy",
        ),
        ("fields", FIELDS, "PutIndexPolicy", "DeleteIndexPolicy", "FieldIndexPolicies"),
    ],
)
def test_added_policy_is_deleted_and_deleted_policy_restored(
    group: LogGroupFixture, document_key: str, document: dict[str, Any], put: str, delete: str, expect: str
) -> None:
    group.record_baseline()
    sent = group.assert_round_trip(
        lambda: group.documents.update({document_key: json.dumps(document)}), expect
    )
    assert sent == [(delete, {"logGroupIdentifier": NAME})]
    group.documents[document_key] = json.dumps(document)
    group.record_baseline()
    ((operation, params),) = group.assert_round_trip(lambda: group.documents.pop(document_key), expect)
    assert (operation, json.loads(params["policyDocument"])) == (put, document)


def test_only_changed_tags_are_sent(group: LogGroupFixture) -> None:
    arn = f"arn:aws:logs:{REGION}:{ACCOUNT}:log-group:{NAME}"
    group.logs.tag_resource(resourceArn=arn, tags={"cost": "7"})
    group.record_baseline()

    def edit() -> None:
        group.logs.tag_resource(resourceArn=arn, tags={"team": "other", "extra": "1"})
        group.logs.untag_resource(resourceArn=arn, tagKeys=["cost"])

    sent = group.assert_round_trip(edit, "Tags")
    assert sent == [
        ("UntagResource", {"resourceArn": arn, "tagKeys": ["extra"]}),
        ("TagResource", {"resourceArn": arn, "tags": {"cost": "7", "team": "shop"}}),
    ]


def test_log_class_change_is_refused(group: LogGroupFixture) -> None:
    group.extra["logGroupClass"] = "STANDARD"
    group.record_baseline()
    group.extra["logGroupClass"] = "INFREQUENT_ACCESS"
    (refusal,) = group.sandbox.plan().refused
    assert refusal.kind in (RefusalKind.REFUSED, RefusalKind.UPDATE_NOT_SUPPORTED)
    group.sandbox.clear_calls()
    group.sandbox.revert()
    assert group.sandbox.calls == []
