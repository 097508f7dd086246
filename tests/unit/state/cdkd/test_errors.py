"""Tests for the message of each kind of S3 failure."""

import pytest
from botocore.exceptions import ConnectionClosedError, EndpointConnectionError, NoCredentialsError

from driftwarden.aws.validation.session import MalformedResponseError
from driftwarden.core.errors import StateBucketError, StateConflict, StateError
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.state.cdkd.store import StateStore
from tests.support.state.bucket import S3FaultInjector

REF = StackRef("Shop", "us-east-1", SourceKind.CDKD)


def get_load_error(store: StateStore) -> StateError:
    with pytest.raises(StateError) as caught:
        store.load(REF)
    return caught.value


def test_denied_names_the_object_the_operation_and_the_permission(
    store: StateStore, faults: S3FaultInjector
) -> None:
    faults.return_error("GetObject", 403, "AccessDenied", message="User is not authorized: kms:Decrypt")
    error = get_load_error(store)
    assert isinstance(error, StateBucketError)
    for part in (
        "s3:GetObject on s3://cdkd-state-123456789012/cdkd/Shop/us-east-1/state.json was denied",
        "kms:Decrypt",
        "Allow the caller s3:GetObject and s3:ListBucket",
    ):
        assert part in str(error)
    assert "not owned by" not in str(error)


def test_denied_listing_names_the_list_permission(store: StateStore, faults: S3FaultInjector) -> None:
    faults.return_error("ListObjectsV2", 403, "AccessDenied")
    with pytest.raises(StateBucketError, match="Allow the caller s3:ListBucket"):
        store.list_stacks()


@pytest.mark.parametrize("code", ["SlowDown", "ServiceUnavailable", "Throttling"])
def test_throttling_is_not_a_permission_error(store: StateStore, faults: S3FaultInjector, code: str) -> None:
    faults.return_error("GetObject", 503, code)
    error = get_load_error(store)
    assert not isinstance(error, StateBucketError)
    assert "s3:GetObject" in str(error)
    assert f"throttled ({code})" in str(error)


def test_redirect_reports_wrong_region(store: StateStore, faults: S3FaultInjector) -> None:
    faults.return_error("GetObject", 301, "PermanentRedirect")
    assert "another region (PermanentRedirect)" in str(get_load_error(store))


@pytest.mark.parametrize("code", ["ExpiredToken", "InvalidAccessKeyId"])
def test_invalid_credentials_are_not_a_permission_error(
    store: StateStore, faults: S3FaultInjector, code: str
) -> None:
    faults.return_error("GetObject", 400 if code == "ExpiredToken" else 403, code)
    error = str(get_load_error(store))
    assert f"credentials ({code})" in error
    assert "Allow" not in error


def test_missing_credentials_are_reported(store: StateStore, faults: S3FaultInjector) -> None:
    assert store.bucket.name
    faults.raise_error("GetObject", NoCredentialsError())
    assert "credentials" in str(get_load_error(store))


@pytest.mark.parametrize(
    "error",
    [
        EndpointConnectionError(endpoint_url="https://s3"),
        ConnectionClosedError(endpoint_url="https://s3"),
    ],
)
def test_network_error_on_read_reports_no_change(
    store: StateStore, faults: S3FaultInjector, error: Exception
) -> None:
    assert store.bucket.name
    faults.raise_error("GetObject", error)
    message = str(get_load_error(store))
    assert "s3:GetObject" in message
    assert "no response" in message
    assert message.endswith("Nothing was changed by this read.")


@pytest.mark.parametrize("operation", ["HeadBucket", "GetObject"])
def test_malformed_response_is_reported(store: StateStore, faults: S3FaultInjector, operation: str) -> None:
    faults.raise_error(operation, MalformedResponseError(operation=operation, defect="an HTML page"))
    message = str(get_load_error(store))
    assert "a malformed response (an HTML page)" in message


def test_head_bucket_error_is_translated(store: StateStore, faults: S3FaultInjector) -> None:
    faults.raise_error("HeadBucket", EndpointConnectionError(endpoint_url="https://s3"))
    assert "s3:HeadBucket (s3:ListBucket) got no response" in str(get_load_error(store)).replace(
        " on s3://cdkd-state-123456789012", ""
    )


def test_unknown_error_message_is_escaped(store: StateStore, faults: S3FaultInjector) -> None:
    faults.return_error("GetObject", 500, "InternalError", message="try\n\u202eagain")
    message = str(get_load_error(store))
    assert "InternalError: try\\u000a\\u202eagain" in message
    assert message.isprintable()


@pytest.mark.parametrize(
    ("status", "code"), [(412, "PreconditionFailed"), (409, "ConditionalRequestConflict")]
)
def test_a_failed_condition_is_a_conflict(
    store: StateStore, faults: S3FaultInjector, status: int, code: str
) -> None:
    faults.return_error("PutObject", status, code)
    with pytest.raises(StateConflict):
        store.bucket.put("cdkd/x", b"{}", etag=None)


def test_network_error_on_write_reports_unknown_result(store: StateStore, faults: S3FaultInjector) -> None:
    assert store.bucket.name
    faults.raise_error("PutObject", ConnectionClosedError(endpoint_url="https://s3"))
    with pytest.raises(StateError, match="not known whether the write took effect"):
        store.bucket.put("cdkd/x", b"{}", etag=None)
