"""Download the definitions that templates keep in S3."""

from collections.abc import Mapping
from contextlib import closing
from datetime import datetime
from typing import Any, Final

from botocore.exceptions import BotoCoreError, ClientError
from urllib3.exceptions import HTTPError

from driftwarden.aws.denials import find_denied_action, format_config_advice, format_key_advice
from driftwarden.aws.error_codes import ACCESS_DENIED_CODES, get_error_code, get_error_message
from driftwarden.aws.errors import find_fault
from driftwarden.aws.failures import log_failure
from driftwarden.core.deployment_settings import join_advice
from driftwarden.core.errors import ConfigurationError, ValueUnavailable
from driftwarden.core.text_files import decode_text
from driftwarden.read.access import ReadAccess

MAX_DEFINITION_MIB: Final = 2
"""Twice the limit of a state machine definition. A parsed document needs many times its size in memory."""

_MISSING_CODES: Final = ("NoSuchBucket", "NoSuchKey", "NoSuchVersion")


def download_definition(access: ReadAccess, location: Mapping[str, str], deployed_at: datetime | None) -> str:
    """Return the text that an S3 object had when it was deployed.

    Args:
        access: Clients for the stack's account.
        location: The result of `parse_s3_location`.
        deployed_at: When the resource was last deployed, if that is known.

    Raises:
        ValueUnavailable: The object cannot be read, is too large, or may have changed since the deploy.
    """
    request = {"Bucket": location["Bucket"], "Key": location["Key"]}
    if location["Version"]:
        request["VersionId"] = location["Version"]
    try:
        response = access.request("s3", "GetObject", request, access.region)
        with closing(response["Body"]) as body:
            if _may_have_changed(response, location, deployed_at):
                raise ValueUnavailable("the S3 object was overwritten after the stack update")
            content: bytes = body.read(MAX_DEFINITION_MIB * 2**20 + 1)
        if len(content) > MAX_DEFINITION_MIB * 2**20:
            raise ValueUnavailable(f"the S3 object is larger than {MAX_DEFINITION_MIB} MiB")
        return decode_text(content)
    except ConfigurationError:
        raise ValueUnavailable("the S3 object is not UTF-8 or UTF-16 text") from None
    except ClientError as error:
        log_failure("s3:GetObject", error)
        raise _explain_error(error, location["Bucket"]) from error
    except (BotoCoreError, HTTPError) as error:
        log_failure("s3:GetObject", error)
        reason = f"the download failed ({type(error).__name__}). Run the scan again"
        raise ValueUnavailable(reason, fixable=True, fault=find_fault(error, "s3")) from error


def _may_have_changed(
    response: Mapping[str, Any], location: Mapping[str, str], deployed_at: datetime | None
) -> bool:
    # In a bucket without versioning, every write replaces the version `null`.
    if location["Version"] not in ("", "null"):
        return False
    if location["ETag"]:
        return bool(location["ETag"].strip('"') != response.get("ETag", "").strip('"'))
    written_at = response.get("LastModified")
    return bool(written_at and deployed_at and written_at > deployed_at)


def is_missing_object(error: Exception) -> bool:
    """Return whether an error of `s3:GetObject` shows that the object does not exist."""
    # S3 denies the read of a missing key if the caller may not list the bucket (GetObject reference).
    action = find_denied_action(get_error_message(error))
    return get_error_code(error) in _MISSING_CODES or action in ("s3:ListBucket", "s3:ListBucketVersions")


def _explain_error(error: ClientError, bucket: str) -> ValueUnavailable:
    code = get_error_code(error)
    action = find_denied_action(get_error_message(error))
    if is_missing_object(error):
        return ValueUnavailable("the S3 object no longer exists")
    if action == "kms:Decrypt":
        advice = join_advice("Allow the caller to decrypt the object", format_key_advice(""))
    elif code in ACCESS_DENIED_CODES:
        advice = join_advice(
            "Allow that action on the bucket", format_config_advice("asset_buckets", [bucket])
        )
    else:
        advice = "Run the scan again"
    return ValueUnavailable(
        f"s3:GetObject failed with {code}. {advice}", fixable=True, fault=find_fault(error, "s3")
    )
