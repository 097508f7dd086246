"""The statements that AWS adds to a bucket's policy when logs, such as flow logs, are sent to the bucket.

Source: CloudWatch Logs User Guide, "Logs sent to Amazon S3".
"""

from __future__ import annotations

import re
from typing import Any, Final

from driftwarden.resources.spec.controllers import ControlledValue
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import list_or_empty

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
    actions = get_path(statement, "Action")
    return (
        str(get_path(statement, "Sid")).startswith(_PREFIX)
        and statement.get("Effect") == "Allow"
        and statement.get("Principal") == {"Service": "delivery.logs.amazonaws.com"}
        and all(action in _ACTIONS for action in list_or_empty(actions) or [actions])
        and get_path(statement, "Condition.StringEquals.aws:SourceAccount") in (account, [account])
    )


def resolve_log_delivery(value: ControlledValue) -> Any:
    """Return the expected policy with AWS's log delivery statements, if a stack logs to the bucket."""
    declared, expected, actual = (
        list_or_empty(get_path(side, "Statement")) for side in (value.declared, value.expected, value.actual)
    )
    declared_ids = [get_path(statement, "Sid") for statement in declared]
    added = {
        statement["Sid"]: statement
        for statement in actual
        if is_log_delivery_statement(statement, value.account_id)
        and statement["Sid"] not in declared_ids
        and statement not in expected
    }
    if not (expected and added and _receives_logs(value)):
        return value.expected
    kept = [statement for statement in expected if get_path(statement, "Sid") not in added]
    policy_id = {"Id": value.actual["Id"]} if str(value.actual.get("Id")).startswith(_PREFIX) else {}
    return {**policy_id, **value.expected, "Statement": [*kept, *added.values()]}


def _receives_logs(value: ControlledValue) -> bool:
    bucket = value.record.properties.get("Bucket", value.record.physical_id)
    return any(
        bucket in re.findall(r"[\w.-]+", str(source.properties.get(_DESTINATIONS[source.resource_type])))
        for source in value.all_stacks.find_by_type(*_DESTINATIONS)
    )
