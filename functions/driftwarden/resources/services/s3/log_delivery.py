"""The statements that AWS adds to a bucket's policy when logs, such as flow logs, are sent to the bucket.

Source: CloudWatch Logs User Guide, "Logs sent to Amazon S3".
"""

import re
from typing import Any, Final

from driftwarden.resources.spec.controllers import ControlledValue
from driftwarden.resources.spec.responses import get_list, get_path

_PREFIX: Final = "AWSLogDelivery"
_ACTIONS: Final = ("s3:GetBucketAcl", "s3:ListBucket", "s3:PutObject")
_DESTINATIONS: Final = {
    "AWS::EC2::FlowLog": "LogDestination",
    "AWS::Logs::DeliveryDestination": "DestinationResourceArn",
    "AWS::MSK::Cluster": "LoggingInfo",
    "AWS::NetworkFirewall::LoggingConfiguration": "LoggingConfiguration",
    "AWS::Pipes::Pipe": "LogConfiguration",
    "AWS::Route53Resolver::ResolverQueryLoggingConfig": "DestinationArn",
    "AWS::VpcLattice::AccessLogSubscription": "DestinationArn",
    "AWS::WAFv2::LoggingConfiguration": "LogDestinationConfigs",
}
"""The types that set up a log delivery, with the property that contains the bucket's name or ARN."""


def is_log_delivery_statement(statement: Any, account: str | None) -> bool:
    """Return whether a statement does no more than let AWS deliver the logs of `account`."""
    if not str(get_path(statement, "Sid")).startswith(_PREFIX):
        return False
    if statement.get("Effect") != "Allow":
        return False
    if statement.get("Principal") != {"Service": "delivery.logs.amazonaws.com"}:
        return False

    actions = get_list(statement, "Action") or [statement.get("Action")]
    if any(action not in _ACTIONS for action in actions):
        return False
    return get_path(statement, "Condition.StringEquals.aws:SourceAccount") in (account, [account])


def resolve_log_delivery(value: ControlledValue) -> Any:
    """Return the expected policy with AWS's log delivery statements, if a stack logs to the bucket.

    A live delivery statement replaces an expected one with the same `Sid`, unless the template declares that
    `Sid`. A policy `Id` with AWS's prefix is accepted too, if none is expected.
    """
    declared = get_list(value.declared, "Statement")
    expected = get_list(value.expected, "Statement")
    actual = get_list(value.actual, "Statement")
    declared_ids = [get_path(statement, "Sid") for statement in declared]

    added = {}
    for statement in actual:
        if not is_log_delivery_statement(statement, value.account_id):
            continue
        if statement["Sid"] not in declared_ids and statement not in expected:
            added[statement["Sid"]] = statement
    if not (expected and added and _receives_logs(value)):
        return value.expected

    kept = [statement for statement in expected if get_path(statement, "Sid") not in added]
    policy = {**value.expected, "Statement": [*kept, *added.values()]}
    if str(value.actual.get("Id")).startswith(_PREFIX):
        return {"Id": value.actual["Id"], **policy}
    return policy


def _receives_logs(value: ControlledValue) -> bool:
    bucket = value.record.properties.get("Bucket", value.record.physical_id)
    for source in value.all_stacks.find_by_type(*_DESTINATIONS):
        destination = source.properties.get(_DESTINATIONS[source.resource_type])
        if bucket in re.findall(r"[\w.-]+", str(destination)):
            return True
    return False
