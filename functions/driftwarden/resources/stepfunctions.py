"""AWS Step Functions."""

from __future__ import annotations

from typing import Any, Final

from driftwarden.model import ABSENT
from driftwarden.resources.answers import dig
from driftwarden.resources.convert import Converter, each, json_document, pick, tag_list
from driftwarden.resources.sources import EXPERIENCE
from driftwarden.resources.spec import Call, Prop, ResourceType, Tags, Write

_ALL_STREAMS: Final = ":*"


def _destination(value: dict[str, Any]) -> dict[str, Any]:
    arn = dig(value, "cloudWatchLogsLogGroup.logGroupArn")
    return {} if arn in (ABSENT, "") else {"CloudWatchLogsLogGroup": {"LogGroupArn": arn}}


def _log_group(value: dict[str, Any]) -> dict[str, Any]:
    """Convert a log destination, adding the `:*` ARN suffix that Step Functions requires."""
    arn = dig(value, "CloudWatchLogsLogGroup.LogGroupArn")
    if arn in (ABSENT, ""):
        return {}
    return {"cloudWatchLogsLogGroup": {"logGroupArn": f"{str(arn).removesuffix(_ALL_STREAMS)}{_ALL_STREAMS}"}}


def _tracing(enabled: Any) -> dict[str, Any]:
    return {"Enabled": enabled}


# UpdateStateMachine requires a definition or a role.
_STATE_MACHINE = Write("UpdateStateMachine", {"stateMachineArn": "{id}", "roleArn": "{main.roleArn}"})
_TAGS = Tags(
    "TagResource",
    "UntagResource",
    {"resourceArn": "{id}"},
    pairs_at="tags",
    keys_at="tagKeys",
    pairs=lambda tags: [{"key": tag["Key"], "value": tag["Value"]} for tag in tag_list(tags)],
)

STATE_MACHINE = ResourceType(
    name="AWS::StepFunctions::StateMachine",
    service="stepfunctions",
    lowercase=True,
    gone=("StateMachineDoesNotExist",),
    calls=(
        Call("DescribeStateMachine", {"stateMachineArn": "{id}"}),
        Call(
            "ListTagsForResource",
            {"resourceArn": "{id}"},
            at="tags",
            into="tags",
            absent=("ResourceNotFound", "StateMachineDoesNotExist"),
        ),
    ),
    properties={
        "Definition": Prop(
            json_document,
            alternate="DefinitionString",
            substitutions="DefinitionSubstitutions",
            write=_STATE_MACHINE,
            to="definition",
            send=json_document.write,
            warn="the current definition is overwritten; running executions keep using it",
            evidence="DescribeStateMachine reference",
        ),
        "DefinitionString": Prop(
            at=None,
            alternate="Definition",
            substitutions="DefinitionSubstitutions",
            write=_STATE_MACHINE,
            to="definition",
            send=json_document.write,
            warn="the current definition is overwritten; running executions keep using it",
            evidence="DescribeStateMachine reference",
        ),
        "EncryptionConfiguration": Prop(
            pick(
                Type="type", KmsKeyId="kmsKeyId", KmsDataKeyReusePeriodSeconds="kmsDataKeyReusePeriodSeconds"
            ),
            empty={},
            write=_STATE_MACHINE,
            unset={"Type": "AWS_OWNED_KEY"},
            warn="executions and their readers need access to the new key",
        ),
        "LoggingConfiguration": Prop(
            pick(
                Level="level",
                IncludeExecutionData="includeExecutionData",
                Destinations=("destinations", each(Converter(read=_destination, write=_log_group))),
            ),
            empty={},
            write=_STATE_MACHINE,
            unset={"Level": "OFF", "IncludeExecutionData": False, "Destinations": []},
        ),
        "LoggingConfiguration.IncludeExecutionData": Prop(default=False, evidence=EXPERIENCE),
        "RoleArn": Prop(write=_STATE_MACHINE),
        "StateMachineName": Prop(at="name"),
        "StateMachineType": Prop(at="type", default="STANDARD", evidence="CreateStateMachine reference"),
        "Tags": Prop(tag_list, at="tags", empty=[], write=_TAGS),
        "TracingConfiguration": Prop(
            _tracing,
            at="tracingConfiguration.enabled",
            empty={"Enabled": False},
            write=_STATE_MACHINE,
            to="tracingConfiguration.enabled",
            send=lambda value: value["Enabled"],
        ),
    },
    writes=(_STATE_MACHINE, _TAGS),
)

TYPES = (STATE_MACHINE,)
