"""Check that the functions use no operation or field that the locked botocore marks as deprecated.

A service's operation or field counts as used if a module that calls the service names it. This finds too
much rather than too little. Structures that are passed on whole contain only what a template declares.
"""

import ast
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import pytest
from botocore import xform_name
from botocore.loaders import Loader

import driftwarden
from driftwarden_cdk.assets.trimming import list_required_services

pytestmark = pytest.mark.slow

FUNCTIONS = Path(driftwarden.__file__).parents[1]
DECLARATIONS = FUNCTIONS / "driftwarden" / "resources" / "services"

_DECLARABLE = "templates can still declare it"
_IAM_ACTION = "only the name of an IAM action"

EXCEPTIONS: Mapping[str, str] = {
    "acm CertificateOptions.CertificateTransparencyLoggingPreference": _DECLARABLE,
    **{
        f"cloudfront {behavior}.{field}": _DECLARABLE
        for behavior in ("CacheBehavior", "DefaultCacheBehavior")
        for field in ("DefaultTTL", "ForwardedValues", "MaxTTL", "MinTTL")
    },
    "cloudfront ViewerCertificate.Certificate": "removed from requests",
    "cloudfront ViewerCertificate.CertificateSource": "removed from requests",
    "cloudtrail Trail.SnsTopicName": "still returned, and SnsTopicARN lacks the form that was declared",
    "cloudtrail UpdateTrailResponse.SnsTopicName": "only the request's field of that name is used",
    "ec2 AssociateAddressRequest.PublicIp": "only the Fn::GetAtt attribute of that name is used",
    "ec2 DisassociateAddressRequest.PublicIp": "only the Fn::GetAtt attribute of that name is used",
    "ec2 ResponseLaunchTemplateData.ElasticGpuSpecifications": "only the instance's property has that name",
    "ecr PutImageScanningConfiguration": "no other operation sets a repository's ImageScanningConfiguration",
    "ecs RegisterTaskDefinitionRequest.inferenceAccelerators": "only the name of a CloudTrail event is used",
    "ecs TaskDefinition.inferenceAccelerators": _DECLARABLE,
    "efs CreateTags": _IAM_ACTION,
    "eks EncryptionConfig.resources": "only the argument of `Removal` has that name",
    "firehose DestinationDescription.S3DestinationDescription": "S3DestinationConfiguration is declarable",
    "glue Job.AllocatedCapacity": _DECLARABLE,
    "glue JobRun.AllocatedCapacity": "only the job's field of that name is used",
    "s3 CloudFunctionConfiguration.Event": "belongs to an operation that is only the name of an IAM action",
    "s3 GetBucketNotification": _IAM_ACTION,
    "s3 LifecycleRule.Prefix": _DECLARABLE,
    "s3 PutBucketNotification": _IAM_ACTION,
    "s3 ReplicationRule.Prefix": _DECLARABLE,
    "s3control ReplicationRule.Prefix": "only the operation of that name in s3 is used",
    "servicediscovery DnsConfig.NamespaceId": "the service's top-level NamespaceId is read instead",
}
"""Reasons by `service Operation` or `service Structure.Field`."""

_NOTICE = re.compile(
    r"^\W*deprecated\b|\b(?:field|parameter|member|property|attribute|data type|operation|action|API|object)"
    r" (?:is|has been|will be)(?: being)? (?:deprecated|retired|discontinued)",
    re.IGNORECASE,
)
"""Many deprecations appear only in the documentation."""


def is_deprecated(node: Mapping[str, Any]) -> bool:
    text = re.sub("<[^>]*>", "", node.get("documentation", ""))
    return bool(node.get("deprecated") or _NOTICE.search(text))


def list_names(source: str) -> set[str]:
    """Return a module's attributes, keyword arguments and the words of its strings, except for prose."""
    names: set[str] = set()
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Constant) and isinstance(node.value, str) and " " not in node.value:
            names.update((node.value, *re.findall(r"\w+", node.value)))
        elif isinstance(node, ast.Attribute):
            names.add(node.attr)
        elif isinstance(node, ast.keyword) and node.arg:
            names.add(node.arg)
    return names


def find_deprecated(model: Mapping[str, Any], names: set[str]) -> Iterator[str]:
    """Yield the deprecated operations among `names`, and the deprecated fields of the named operations."""
    pending = []
    for name, operation in model["operations"].items():
        if name in names or xform_name(name) in names:
            pending += [operation[key]["shape"] for key in ("input", "output") if key in operation]
            if is_deprecated(operation):
                yield name
    visited = set()
    while pending:
        if (name := pending.pop()) in visited:
            continue
        visited.add(name)
        shape = model["shapes"][name]
        pending += [shape[key]["shape"] for key in ("member", "value") if key in shape]
        for field, member in shape.get("members", {}).items():
            # The declarations of camel-case APIs have CloudFormation's names.
            is_named = field in names or field[0].upper() + field[1:] in names
            if not (is_deprecated(member) or model["shapes"][member["shape"]].get("deprecated")):
                pending.append(member["shape"])
            elif is_named:
                yield f"{name}.{field}"


@pytest.mark.release
def test_no_deprecated_operation_or_field_is_used() -> None:
    modules: dict[Path, set[str]] = defaultdict(set)
    for path in FUNCTIONS.rglob("*.py"):
        # The modules of one service's package share their calls.
        key = path.parent if DECLARATIONS in path.parent.parents else path
        modules[key] |= list_names(path.read_text(encoding="utf-8"))
    # This module builds the findings that the sink sends.
    modules[FUNCTIONS / "driftwarden/reports/formats/asff.py"] |= {"securityhub", "BatchImportFindings"}
    found: set[str] = set()
    for service in list_required_services() | {"cloudtrail", "iam", "kms"}:
        model = Loader().load_service_model(service, "service-2")
        for names in (names for names in modules.values() if service in names):
            found.update(f"{service} {name}" for name in find_deprecated(model, names))

    assert found - set(EXCEPTIONS) == set()
    assert set(EXCEPTIONS) - found == set()


def test_field_retired_in_the_documentation_is_found() -> None:
    model = Loader().load_service_model("organizations", "service-2")
    source = 'get_paginator("organizations", "list_accounts"); account["Status"]'

    assert list(find_deprecated(model, list_names(source))) == ["Account.Status"]
