"""The template's parameters that extend what the reader roles may read.

The constructs need literal lists. They are therefore synthesized with `SAMPLE_GRANTS`, and `bind_grants` puts
the parameters in place of the samples. The statements of an empty parameter are left out.

IAM limits a role's inline policies to 10,240 characters, and a managed policy to 6,144. Each parameter has
a maximum length, so that CloudFormation refuses a list that would not fit before it changes anything.
"""

from __future__ import annotations

import json
from typing import Any, Final, get_args

import aws_cdk as cdk

from driftwarden.core.deployment_outputs import TEMPLATE_PARAMETERS
from driftwarden.core.settings import BucketName
from driftwarden.secrets.resolve.fetch import GET_SECRET

from ..config.fields import KeyArn, ReadAction, SecretArn
from ..iam.reads import PARAMETER_CONTEXT, S3_EXPRESS_SESSION, SECRET_SUFFIX
from .names import CODE_BUCKET_PREFIX

_SAMPLE: Final = "ParameterSample"
SAMPLE_GRANTS: Final[dict[str, Any]] = {
    "secrets": [
        f"arn:aws:secretsmanager:us-east-1:111122223333:secret:{_SAMPLE}",
        f"arn:aws:ssm:us-east-1:111122223333:parameter/{_SAMPLE}",
    ],
    "secret_kms_key_arns": [f"arn:aws:kms:us-east-1:111122223333:key/{_SAMPLE}"],
    "extra_read_actions": [f"ec2:Get{_SAMPLE}"],
}

_BUCKETS: Final = TEMPLATE_PARAMETERS["asset_buckets"]
_SECRETS: Final = TEMPLATE_PARAMETERS["secrets"]
_KEYS: Final = TEMPLATE_PARAMETERS["secret_kms_key_arns"]
_ACTIONS: Final = TEMPLATE_PARAMETERS["extra_read_actions"]
_PARAMETERS: Final[dict[str, tuple[Any, str]]] = {
    _BUCKETS: (BucketName, "names of buckets with your Lambda code or API and state machine definitions"),
    _SECRETS: (SecretArn, "ARNs of the secrets and SecureString parameters that scans may read"),
    _KEYS: (KeyArn, "ARNs of the KMS keys that encrypt those secrets, or Lambda environments"),
    _ACTIONS: (ReadAction, f"more Describe, List or Get actions that scans may call, except {GET_SECRET}"),
}
_MAX_LENGTHS: Final = {_BUCKETS: 800, _SECRETS: 2400, _KEYS: 800, _ACTIONS: 800}
_DENY_WRITE_SESSIONS: Final = {
    "Sid": "DenyDirectoryBucketWrites",
    "Effect": "Deny",
    "Action": S3_EXPRESS_SESSION,
    "Resource": "*",
    "Condition": {"StringNotEquals": {"s3express:SessionMode": "ReadOnly"}},
}


def add_grant_parameters(stack: cdk.Stack) -> None:
    """Add a parameter for each grant, and a condition that is true unless it is empty."""
    for name, (item_type, content) in _PARAMETERS.items():
        string_format = get_args(item_type)[1]
        item = f"({string_format.pattern})"
        if name == _ACTIONS:
            # The lookahead refuses the action that would expose every secret.
            item = f"(?!(?i:{GET_SECRET})(,|$)){item}"

        parameter = cdk.CfnParameter(
            stack,
            name,
            description=f"Optional, separated by commas: {content}.",
            default="",
            allowed_pattern=f"({item}(,{item})*)?",
            max_length=_MAX_LENGTHS[name],
            constraint_description=f"must be {content}, separated by commas without spaces, and have at most "
            f"{_MAX_LENGTHS[name]:,} characters",
        )
        is_empty = cdk.Fn.condition_equals(parameter.value_as_string, "")
        cdk.CfnCondition(stack, f"Has{name}", expression=cdk.Fn.condition_not(is_empty))


def bind_grants(template: dict[str, Any]) -> None:
    """Replace the samples in a synthesized template with the parameters.

    Raises:
        ValueError: A construct used a sample in a place that this function does not know.
    """
    _move_secret_reads(template["Resources"])
    (sample_action,) = SAMPLE_GRANTS["extra_read_actions"]
    for name, resource in template["Resources"].items():
        properties = resource["Properties"]
        if document := properties.get("PolicyDocument"):
            document["Statement"] = [new for old in document["Statement"] for new in _bind_statement(old)]
        variables = properties.get("Environment", {}).get("Variables", {})
        for key, value in variables.items():
            if value == sample_action:
                variables[key] = {"Fn::Join": [" ", _split({"Ref": _ACTIONS})]}
        if _SAMPLE in json.dumps(resource):
            raise ValueError(f"{name} contains a sample instead of a parameter")


def _move_secret_reads(resources: dict[str, Any]) -> None:
    """Move the statement that reads secrets to a managed policy. It has each ARN twice, so it is long."""
    roles: list[Any] = []
    moved: dict[str, Any] = {}
    for resource in resources.values():
        properties = resource["Properties"]
        statements = properties.get("PolicyDocument", {}).get("Statement", [])
        for statement in list(statements):
            if statement.get("Sid") == "ReadNamedSecrets":
                # Every role has the same statement.
                moved = statement
                statements.remove(statement)
                roles += properties["Roles"]

    completed = {"Fn::Join": [",", [{"Ref": _SECRETS}, _format_items(_SECRETS, "", SECRET_SUFFIX)]]}
    document = {"Version": "2012-10-17", "Statement": [moved | {"Resource": _split(completed)}]}
    resources["ReadSecrets"] = {
        "Type": "AWS::IAM::ManagedPolicy",
        "Condition": f"Has{_SECRETS}",
        "Properties": {"PolicyDocument": document, "Roles": roles},
    }


def _bind_statement(statement: dict[str, Any]) -> list[dict[str, Any]]:
    """Return the statements that replace one of `grant_account_read`."""
    sid = statement.get("Sid")
    secrets = _split({"Ref": _SECRETS})
    if sid == "ReadAssets":
        own = {
            "Sid": "ReadOwnCode",
            "Resource": {"Fn::Sub": f"arn:${{AWS::Partition}}:s3:::{CODE_BUCKET_PREFIX}*/*"},
            # Any account can create a bucket with this prefix.
            "Condition": {"StringEquals": {"s3:ResourceAccount": {"Ref": "AWS::AccountId"}}},
        }
        # The delimiter of Fn::Join must be a literal, so it cannot name the partition.
        named = {"Sid": "ReadCodeBuckets", "Resource": _split(_format_items(_BUCKETS, "arn:*:s3:::", "/*"))}
        return [statement, statement | own, _if_set(_BUCKETS, statement | named)]
    if sid == "ReadWithExtraActions":
        allow = statement | {"Action": _split({"Ref": _ACTIONS})}
        return [_if_set(_ACTIONS, allow), _if_set(_ACTIONS, _DENY_WRITE_SESSIONS)]
    if sid == "DenySecureStrings" and "StringNotLike" in statement["Condition"]:
        condition = statement["Condition"]
        del condition["StringNotLike"]
        exempting = statement | {"Condition": condition | {"StringNotLike": {PARAMETER_CONTEXT: secrets}}}
        return [_if_set(_SECRETS, exempting, otherwise=statement)]
    if sid == "ReadNamedParameters":
        # The default read policies allow these actions. `DenySecureStrings` limits what they decrypt.
        return []
    if sid == "ReadNamedSecretsInBatches":
        return [_if_set(_SECRETS, statement | {"Resource": "*"})]
    if sid == "DecryptThroughServices":
        return [_if_set(_KEYS, statement | {"Resource": _split({"Ref": _KEYS})})]
    return [statement]


def _if_set(parameter: str, value: Any, otherwise: Any = None) -> dict[str, Any]:
    return {"Fn::If": [f"Has{parameter}", value, otherwise or {"Ref": "AWS::NoValue"}]}


def _split(text: dict[str, Any]) -> dict[str, Any]:
    return {"Fn::Split": [",", text]}


def _format_items(parameter: str, prefix: str, suffix: str) -> dict[str, Any]:
    """Return the parameter's text with each item between `prefix` and `suffix`."""
    items = {"Fn::Join": [f"{suffix},{prefix}", _split({"Ref": parameter})]}
    return {"Fn::Join": ["", [prefix, items, suffix]]}
