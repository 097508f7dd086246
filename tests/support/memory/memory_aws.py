"""An in-memory AWS account with four resources, fast enough for thousands of scans."""

import hashlib
import io
import json
import os
from datetime import UTC, datetime
from typing import Any

from botocore.exceptions import ClientError

from tests.support.notifications.alerts import check_alert
from tests.support.notifications.pager import URGENT_TOPIC, Pager

ACCOUNT = "123456789012"
CALLER = f"arn:aws:iam::{ACCOUNT}:user/ann"
ROLE = f"arn:aws:iam::{ACCOUNT}:role/worker"
RULES = {"Https": (443, "10.0.0.0/16"), "Proxy": (8080, "10.0.0.5/32"), "Ssh": (22, "0.0.0.0/0")}
MANAGED = {
    "Admin": "arn:aws:iam::aws:policy/AdministratorAccess",
    "Audit": "arn:aws:iam::aws:policy/SecurityAudit",
}
INLINE = ("Own", "Extra")
TAGS = ("Team", "Cost")


def build_policy(version: int) -> dict[str, Any]:
    statement = {"Effect": "Allow", "Action": "logs:PutLogEvents" if version == 1 else "*", "Resource": "*"}
    return {"Version": "2012-10-17", "Statement": [statement]}


def build_tags(values: dict[str, int]) -> list[dict[str, str]]:
    return [{"Key": name, "Value": f"t{values[name]}"} for name in TAGS if values[name]]


def build_client_error(
    code: str, operation: str = "Call", *, message: str | None = None, status: int | None = None
) -> ClientError:
    """Return an error as botocore raises it. `message` defaults to the code. `status` is the HTTP status."""
    response: Any = {"Error": {"Code": code, "Message": code if message is None else message}}
    if status is not None:
        response["ResponseMetadata"] = {"HTTPStatusCode": status}
    return ClientError(response, operation)


def _etag(body: bytes) -> str:
    return hashlib.sha256(body).hexdigest()[:16]


def _check_conditions(request: dict[str, Any], body: bytes | None) -> None:
    if body is None:
        return
    if request.get("IfNoneMatch") == _etag(body):
        raise build_client_error("304")
    if request.get("IfNoneMatch") == "*" or request.get("IfMatch") not in (None, _etag(body)):
        raise build_client_error("PreconditionFailed")


class MemoryAws:
    """Handles botocore calls. The state and reports buckets share `objects`; their keys do not overlap.

    Attributes:
        live: The queue's visibility timeout, the function's code version, and the version of each rule, tag
            and policy (0 if it does not exist).
        fault: Calls fail if `Operation key` starts with this. With the prefix `late `, only from the moment
            an alert is delivered.
        function_settings: The function's other settings.
        deleted_queues: The URLs of the queues that no longer exist.
        denied: The keys of the objects that may not be used.
        empty_topics: The names of the topics without a subscriber.
        versions: The earlier bodies of objects by key, oldest first. None is a delete marker.
        reads: The keys of all GetObject requests.
        written_at: The `LastModified` of objects, by key. In a listing, any other object counts as new.
    """

    def __init__(self) -> None:
        self.objects: dict[str, bytes] = {}
        self.versions: dict[str, list[bytes | None]] = {}
        self.messages: list[dict[str, str]] = []
        self.pager = Pager()
        self.live = {"Queue": 30, "Function": 1, "Https": 1, "Audit": 1, "Own": 1, "Team": 1}
        self.live |= dict.fromkeys(("Proxy", "Ssh", "Admin", "Extra", "Cost"), 0)
        self.function_settings: dict[str, Any] = {}
        self.deleted_queues: set[str] = set()
        self.fault = ""
        self.denies_lookups = False
        self.denied: set[str] = set()
        self.empty_topics: set[str] = set()
        self.security_hub_states: list[str] = []
        self.reads: list[str] = []
        self.written_at: dict[str, datetime] = {}

    def call(self, operation: str, request: dict[str, Any]) -> dict[str, Any]:
        self._check_fault(operation, request)
        if operation == "LookupEvents" and self.denies_lookups:
            raise build_client_error("AccessDenied")
        if operation == "BatchImportFindings":
            self.security_hub_states += [finding["RecordState"] for finding in request["Findings"]]
        if operation == "ListSubscriptionsByTopic":
            is_empty = request["TopicArn"].rpartition(":")[2] in self.empty_topics
            return {
                "Subscriptions": [] if is_empty else [{"SubscriptionArn": f"{request['TopicArn']}:on-call"}]
            }
        if operation == "Publish":
            self._publish(request)
            self.fault = self.fault.removeprefix("late ")
            self._check_fault(operation, request)
            return {}
        response = (self._call_s3 if "Bucket" in request else self._read)(operation, request)
        headers = {"x-amz-bucket-region": "us-east-1"}
        return {**response, "ResponseMetadata": {"HTTPStatusCode": 200, "HTTPHeaders": headers}}

    def _publish(self, request: dict[str, Any]) -> None:
        if request["TopicArn"] == URGENT_TOPIC:
            self.pager.receive(request)
            return
        self.messages.append(message := json.loads(request["Message"]))
        if "sqs" in message:  # Chat has one body, in its own format.
            check_alert(message["sqs"])

    def replace_object(self, key: str, body: bytes | None) -> None:
        """Write or delete an object as a bucket with versioning does."""
        self.versions.setdefault(key, []).append(self.objects.pop(key, None))
        self.objects |= {} if body is None else {key: body}

    def _list_objects(self, prefix: str, start_after: str, delimiter: str) -> dict[str, Any]:
        objects = self.objects.copy()  # Another thread may write meanwhile.
        # A month leaves thousands of reports, so only the matching keys are sorted.
        keys = sorted(key for key in objects if key.startswith(prefix) and key > start_after)
        now = datetime.now(UTC)
        contents = []
        folders = set()
        for key in keys:
            if delimiter and (end := key.find(delimiter, len(prefix))) >= 0:
                folders.add(key[: end + 1])
                continue
            body, time = objects[key], self.written_at.get(key, now)
            contents.append({"Key": key, "ETag": _etag(body), "LastModified": time, "Size": len(body)})
        return {"Contents": contents, "CommonPrefixes": [{"Prefix": name} for name in sorted(folders)]}

    def _list_versions(self, key: str) -> dict[str, Any]:
        page: dict[str, list[Any]] = {"Versions": [], "DeleteMarkers": []}
        for number, body in reversed(list(enumerate(self.versions.get(key, ())))):
            entry = {
                "Key": key,
                "VersionId": str(number),
                "LastModified": datetime.fromtimestamp(number, UTC),
            }
            page["DeleteMarkers" if body is None else "Versions"].append(entry)
        return page

    def _check_fault(self, operation: str, request: dict[str, Any]) -> None:
        if self.fault and f"{operation} {request.get('Key', '')}".startswith(self.fault):
            raise build_client_error("InternalError")

    def _call_s3(self, operation: str, request: dict[str, Any]) -> dict[str, Any]:
        if operation == "ListObjectVersions":
            return self._list_versions(request["Prefix"])
        if "VersionId" in request:
            return {"Body": io.BytesIO(self.versions[request["Key"]][int(request["VersionId"])] or b"")}
        if operation == "HeadBucket":
            return {}
        if "Key" not in request:
            options = (request.get(name, "") for name in ("Prefix", "StartAfter", "Delimiter"))
            return self._list_objects(*options)
        key = request["Key"]
        self.reads += [key] if operation == "GetObject" else []
        if key in self.denied:
            raise build_client_error("AccessDenied", operation)
        body = self.objects.get(key)
        _check_conditions(request, body)
        if operation == "PutObject" and (body is not None or "IfMatch" not in request):
            body = self.objects[key] = request["Body"]
        if body is None:
            raise build_client_error("NoSuchKey")
        if operation == "DeleteObject":
            del self.objects[key]
        return {"Body": io.BytesIO(body), "ETag": _etag(body), "LastModified": self.written_at.get(key)}

    def _read(self, operation: str, request: dict[str, Any]) -> dict[str, Any]:
        if operation in ("GetPolicy", "GetFunctionEventInvokeConfig"):
            raise build_client_error("ResourceNotFoundException")
        if request.get("QueueUrl") in self.deleted_queues:
            raise build_client_error("QueueDoesNotExist")
        if operation in ("GenerateDataKey", "Decrypt"):
            key = request.get("CiphertextBlob") or os.urandom(32)
            return {"CiphertextBlob": key, "Plaintext": key[::-1]}
        if operation == "GetRolePolicy":
            if not self.live[request["PolicyName"]]:
                raise build_client_error("NoSuchEntity")
            return {**request, "PolicyDocument": build_policy(self.live[request["PolicyName"]])}
        rules = [
            {
                "IpProtocol": "tcp",
                "FromPort": port,
                "ToPort": port,
                "IpRanges": [{"CidrIp": cidr, "Description": f"d{self.live[name]}"}],
            }
            for name, (port, cidr) in RULES.items()
            if self.live[name]
        ]
        function = {"FunctionName": "worker", "Role": ROLE, "CodeSha256": f"v{self.live['Function']}"}
        responses: dict[str, dict[str, Any]] = {
            "GetCallerIdentity": {"Account": ACCOUNT, "Arn": CALLER, "UserId": "AIDAANN"},
            "GetQueueAttributes": {"Attributes": {"VisibilityTimeout": str(self.live["Queue"])}},
            "DescribeSecurityGroups": {
                "SecurityGroups": [{"GroupId": "sg-1", "IpPermissions": rules, "Tags": build_tags(self.live)}]
            },
            "GetRole": {"Role": {"RoleName": "worker", "Arn": ROLE}},
            "ListRolePolicies": {"PolicyNames": [name for name in INLINE if self.live[name]]},
            "ListAttachedRolePolicies": {
                "AttachedPolicies": [{"PolicyArn": arn} for name, arn in MANAGED.items() if self.live[name]]
            },
            "GetFunction": {"Configuration": function | self.function_settings},
            "GetQueueUrl": {"QueueUrl": "changes"},
        }
        return responses.get(operation, {})
