"""Checks for malformed responses. Each returns a description of the defect, or "" if there is none.

A complete, well-formed response with an AWS request id is valid, whatever its fields or root element (see
`_REQUIRED_FIELDS` for the exceptions). Without a request id, it must match the operation's output.

AWS omits fields freely, including some that its service models mark as required. Add a required field only if
its absence would be read as "deleted", and a recorded response or the API reference shows that it is sent.
"""

import json
import re
from collections.abc import Mapping
from io import BytesIO
from typing import Any, Final

from botocore.model import OperationModel
from botocore.response import StreamingBody

MIN_ERROR_STATUS: Final = 300
EMPTY_BODY: Final = "an empty body"

_NOT_MODIFIED: Final = 304
_REQUEST_ID_HEADERS: Final = ("x-amzn-requestid", "x-amz-request-id", "x-amzn-request-id")
_XML_PROTOCOLS: Final = frozenset({"query", "ec2", "rest-xml"})
_XML_ROOT: Final = re.compile(
    rb"(?:\xef\xbb\xbf)?\s*"  # A byte order mark.
    rb"(?:<[?!][^>]*>\s*)*"  # The XML declaration, a doctype and comments.
    rb"<(?:[\w.-]+:)?([\w.-]+)"  # The first tag. Its name is captured without the namespace prefix.
)
_ERROR_ROOTS: Final = ("Error", "ErrorResponse", "Response")
_ERROR_HEADER: Final = "x-amzn-errortype"

_REQUIRED_FIELDS: Final[Mapping[str, str]] = {
    # In every response recorded by Cloud Custodian and LocalStack.
    "cloudwatch.DescribeAlarms": "MetricAlarms",
    "codebuild.BatchGetProjects": "projects",
    "ecs.DescribeClusters": "clusters",
    "ecs.DescribeServices": "services",
    "kms.ListAliases": "Aliases",
    "lambda.GetPolicy": "Policy",
    "logs.DescribeLogGroups": "logGroups",
    # Required by the IAM API reference.
    "iam.ListAccessKeys": "AccessKeyMetadata",
    # S3 and STS API references. State cannot be located, listed or locked without these.
    "s3.GetObject": "ETag",
    "s3.HeadObject": "ETag",
    "s3.ListObjectsV2": "IsTruncated",
    "s3.PutObject": "ETag",
    "sts.AssumeRole": "Credentials",
    "sts.GetCallerIdentity": "Account",
}
"""Top-level field of the parsed response, by `service.Operation`."""


def check_http_response(model: OperationModel, response: dict[str, Any]) -> str:
    """Check botocore's response dict (`status_code`, `headers`, `body`) before it is parsed."""
    if response["status_code"] >= MIN_ERROR_STATUS:
        return _check_error(model, response)
    if _ERROR_HEADER in response["headers"]:
        return "an error with a success status"
    payload = _get_payload_name(model)
    if payload and model.output_shape.members[payload].type_name in ("blob", "string"):
        return _check_raw_payload(model, response)
    if _find_xml_root(response["body"]).lower() == "html":
        return "an HTML page"
    protocol = model.service_model.resolved_protocol
    if protocol in _XML_PROTOCOLS:
        return _check_xml(model, response["body"])
    if "json" not in protocol:
        return ""
    return _check_json(model, response["body"])


def is_unsupported_service(response: Mapping[str, Any]) -> bool:
    """Return whether a local emulator says that it lacks the service. MiniStack gives no error code."""
    is_error = response["status_code"] >= MIN_ERROR_STATUS
    return bool(is_error and response["body"].startswith(b'{"error": "Unsupported service: '))


def check_parsed_response(
    model: OperationModel, response: Mapping[str, Any], parsed: Mapping[str, Any]
) -> str:
    """Check a successful response after botocore has parsed it."""
    required = _REQUIRED_FIELDS.get(f"{model.service_model.service_name}.{model.name}")
    if required and required not in parsed:
        return f"no {required} field"
    if _has_request_id(response) or _is_operation_output(model, response, parsed):
        return ""
    return "no expected content and no request id"


def _is_operation_output(
    model: OperationModel, response: Mapping[str, Any], parsed: Mapping[str, Any]
) -> bool:
    if model.service_model.resolved_protocol in ("query", "ec2"):
        return _find_xml_root(response["body"]).startswith(model.name)
    # botocore sets the payload field even if the body is empty.
    payload = _get_payload_name(model)
    if payload:
        return bool(parsed.get(payload))
    return bool(parsed.keys() - {"ResponseMetadata"})


def _check_xml(model: OperationModel, body: bytes) -> str:
    """Reject what botocore's XML parser lets through; it raises on invalid XML itself."""
    if not body:
        is_rest = model.service_model.resolved_protocol == "rest-xml"
        if is_rest and model.http["method"] != "GET":
            return ""
        return EMPTY_BODY
    if _find_xml_root(body) not in _ERROR_ROOTS:
        return ""
    return "an error with a success status"


def _check_json(model: OperationModel, body: bytes) -> str:
    has_output = model.output_shape is not None and model.output_shape.members
    if not body or (body.strip() == b"null" and not has_output):
        return ""
    document = _parse_json_object(body)
    if document is None:
        return "a body that is not a JSON object"
    is_error = "__type" in document and document.keys() <= {"__type", "message", "Message"}
    if not is_error:
        return ""
    return "an error with a success status"


def _check_raw_payload(model: OperationModel, response: dict[str, Any]) -> str:
    """Check the syntax of documents that botocore returns unparsed."""
    match model.service_model.service_name, model.name:
        case "s3", "GetBucketPolicy" if "Statement" not in (_parse_json_object(response["body"]) or {}):
            return "a body that is not a policy"
        case "appsync", "GetIntrospectionSchema" if not _is_graphql_schema(_buffer_body(response)):
            return "a body that is not a GraphQL schema"
    return ""


def _check_error(model: OperationModel, response: Mapping[str, Any]) -> str:
    """Reject truncated errors and those of a proxy, whose 404 could be read as "deleted"."""
    status = response["status_code"]
    headers = response["headers"]
    body = response["body"].strip()
    if _is_truncated(body):
        return "a truncated error"
    if _has_request_id(response) or status == _NOT_MODIFIED:
        return ""
    if model.service_model.resolved_protocol in _XML_PROTOCOLS:
        has_code = b"<Code>" in body
    else:
        has_code = bool((_parse_json_object(body) or {}).keys() & {"__type", "code", "Code"})
    has_error_header = _ERROR_HEADER in headers or "smithy-protocol" in headers
    if has_code or (body and has_error_header):
        return ""
    return f"status {status} with no error code and no request id"


def _is_truncated(body: bytes) -> bool:
    if body.startswith(b"<"):
        # Not parsed: S3 errors echo the object key, which may contain characters that XML forbids.
        root = re.escape(_find_xml_root(body)).encode()
        closing_tag = rb"</([\w.-]+:)?%b\s*>$" % root
        self_closing_tag = rb"<%b\b[^<>]*/>$" % root
        return not (re.search(closing_tag, body) or re.search(self_closing_tag, body))
    return body.startswith(b"{") and _parse_json_object(body) is None


def _is_graphql_schema(body: bytes) -> bool:
    from graphql import GraphQLError, parse
    from graphql.language import is_type_system_definition_node, is_type_system_extension_node

    try:
        nodes = parse(body.decode(errors="replace"), no_location=True).definitions
    except GraphQLError:
        return False
    return all(is_type_system_definition_node(node) or is_type_system_extension_node(node) for node in nodes)


def _buffer_body(response: dict[str, Any]) -> bytes:
    """Read the body, leaving a streamed one readable for the caller."""
    body = response["body"]
    if isinstance(body, bytes):
        return body
    content: bytes = body.read()
    response["body"] = StreamingBody(BytesIO(content), len(content))
    return content


def _has_request_id(response: Mapping[str, Any]) -> bool:
    return any(name in response["headers"] for name in _REQUEST_ID_HEADERS)


def _get_payload_name(model: OperationModel) -> str:
    if not model.output_shape:
        return ""
    return str(model.output_shape.serialization.get("payload", ""))


def _find_xml_root(body: bytes) -> str:
    match = _XML_ROOT.match(body)
    if not match:
        return ""
    return match.group(1).decode()


def _parse_json_object(body: bytes) -> dict[str, Any] | None:
    try:
        document = json.loads(body)
    except ValueError:
        return None
    if isinstance(document, dict):
        return document
    return None
