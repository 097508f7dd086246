"""Builds CloudTrail records.

The shapes follow Stratus Red Team's recording of `UpdateFunctionConfiguration`, the sample log in the Auto
Scaling User Guide, and otherwise the API references with CloudTrail's lower-case first letters.
"""

import json
from collections.abc import Iterable
from typing import Any
from uuid import uuid4

Record = dict[str, Any]


def build_role_session(role: str, account: str, session: str = "job") -> Record:
    """Return the `userIdentity` of an assumed role. `role` can start with a path."""
    name = role.rpartition("/")[2]
    issuer = {"type": "Role", "arn": f"arn:aws:iam::{account}:role/{role}", "userName": name}
    return {
        "type": "AssumedRole",
        "arn": f"arn:aws:sts::{account}:assumed-role/{name}/{session}",
        "accountId": account,
        "sessionContext": {"sessionIssuer": issuer},
    }


def build_record(service: str, name: str, request: Record, response: Record | None = None) -> Record:
    """Return a write without its `userIdentity` and `eventTime`."""
    return {
        "eventID": str(uuid4()),
        "eventSource": f"{service}.amazonaws.com",
        "eventName": name,
        "awsRegion": "us-east-1",
        "userAgent": "aws-cli/2.31",
        "requestParameters": request,
        "responseElements": response,
        "readOnly": False,
    }


def build_code_upload(function: str, digest: str, **request: Any) -> Record:
    request = {"functionName": function, "publish": False, "dryRun": False, **request}
    response = {"codeSha256": digest, "environment": {}, "memorySize": 128}
    return build_record("lambda", "UpdateFunctionCode20150331v2", request, response)


def build_function_update(function: str, digest: str = "v1", **request: Any) -> Record:
    """CloudTrail logs `environment` without its variables."""
    request = {"functionName": function, "environment": {}, **request}
    response = {"codeSha256": digest, "environment": {}}
    return build_record("lambda", "UpdateFunctionConfiguration20150331v2", request, response)


def build_service_update(service: str, cluster: str = "shop", **request: Any) -> Record:
    request = {"cluster": cluster, "service": service, "forceNewDeployment": False, **request}
    return build_record("ecs", "UpdateService", request)


def build_group_update(group: str, **request: Any) -> Record:
    return build_record("autoscaling", "UpdateAutoScalingGroup", {"autoScalingGroupName": group, **request})


def build_lookup_response(records: Iterable[Record]) -> dict[str, Any]:
    """Return a response of LookupEvents that has no next page."""
    return {"Events": [{"CloudTrailEvent": json.dumps(record)} for record in records]}
