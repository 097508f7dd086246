"""Out-of-band edits for the end-to-end tests."""

import json
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final

from scripts.emulator.sample_stacks import SampleStacks
from scripts.emulator.server import Emulator


@dataclass(frozen=True, slots=True, kw_only=True)
class Edit:
    """An out-of-band edit and the property path at which it must be reported."""

    stack: str
    logical_id: str
    path: str
    apply: Callable[[Emulator, str], Any]


def _add_admin_policy(emulator: Emulator, role: str) -> None:
    everything = {"Effect": "Allow", "Action": "*", "Resource": "*"}
    emulator.client("iam").put_role_policy(
        RoleName=role,
        PolicyName="break-glass",
        PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [everything]}),
    )


def _open_ssh(emulator: Emulator, group: str) -> None:
    anywhere = {"CidrIp": "0.0.0.0/0", "Description": "temporary"}
    rule = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "IpRanges": [anywhere]}
    emulator.client("ec2").authorize_security_group_ingress(GroupId=group, IpPermissions=[rule])


def _enable_public_addresses(emulator: Emulator, subnet: str) -> None:
    emulator.client("ec2").modify_subnet_attribute(SubnetId=subnet, MapPublicIpOnLaunch={"Value": True})


def _suspend_versioning(emulator: Emulator, bucket: str) -> None:
    emulator.client("s3").put_bucket_versioning(
        Bucket=bucket, VersioningConfiguration={"Status": "Suspended"}
    )


def _add_public_policy(emulator: Emulator, bucket: str) -> None:
    statement = {
        "Effect": "Allow",
        "Principal": "*",
        "Action": "s3:GetObject",
        "Resource": f"arn:aws:s3:::{bucket}/*",
    }
    emulator.client("s3").put_bucket_policy(
        Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]})
    )


def _enable_debug_logging(emulator: Emulator, function: str) -> None:
    client = emulator.client("lambda")
    variables = client.get_function_configuration(FunctionName=function)["Environment"]["Variables"]
    client.update_function_configuration(
        FunctionName=function, Environment={"Variables": {**variables, "LOG_LEVEL": "debug"}}
    )


def _delete_queue(emulator: Emulator, url: str) -> None:
    emulator.client("sqs").delete_queue(QueueUrl=url)


EDITS: Final = (
    Edit(
        stack="Shop",
        logical_id="WorkerRole",
        path="Policies",
        apply=_add_admin_policy,
    ),
    Edit(
        stack="Shop",
        logical_id="Invoices",
        path="VersioningConfiguration.Status",
        apply=_suspend_versioning,
    ),
    Edit(
        stack="Shop",
        logical_id="Invoices",
        path="BucketPolicy",
        apply=_add_public_policy,
    ),
    Edit(
        stack="Shop",
        logical_id="Worker",
        path="Environment.Variables.LOG_LEVEL",
        apply=_enable_debug_logging,
    ),
    Edit(
        stack="Shop",
        logical_id="OrdersRetry",
        path="",
        apply=_delete_queue,
    ),
    Edit(
        stack="Network",
        logical_id="WebGroup",
        path="SecurityGroupIngress",
        apply=_open_ssh,
    ),
    Edit(
        stack="Network",
        logical_id="PrivateSubnet",
        path="MapPublicIpOnLaunch",
        apply=_enable_public_addresses,
    ),
)
"""An empty path means that the resource is deleted."""


def apply_edits(emulator: Emulator, samples: SampleStacks) -> None:
    for edit in EDITS:
        edit.apply(emulator, samples.get_physical_id(edit.stack, edit.logical_id))
