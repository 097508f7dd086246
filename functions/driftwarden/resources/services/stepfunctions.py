"""AWS Step Functions."""

from dataclasses import replace
from typing import Any, Final

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.citations import CDKD_PROVIDER, RECORDED, TEMPLATE_REFERENCE, UNDOCUMENTED
from driftwarden.resources.spec.converters import Converter, json_document, map_items, pick, tag_list, wrap_in
from driftwarden.resources.spec.dependencies import only_with, required_by
from driftwarden.resources.spec.expansion import expand_s3_object
from driftwarden.resources.spec.iam_actions import KEY_USE
from driftwarden.resources.spec.identity import id_after
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import CheckedUpdate
from driftwarden.resources.spec.reads import Call, WithoutKey
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import mapping_or_empty
from driftwarden.resources.spec.tagging_api import build_tags_call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler
from driftwarden.resources.spec.warnings import by_direction
from driftwarden.resources.spec.writes import TagWrite, Write

_ALL_STREAMS: Final = ":*"


def _convert_destination(value: dict[str, Any]) -> dict[str, Any]:
    arn = get_path(value, "cloudWatchLogsLogGroup.logGroupArn")
    if arn in (ABSENT, ""):
        return {}
    return {"CloudWatchLogsLogGroup": {"LogGroupArn": arn}}


def _serialize_destination(value: dict[str, Any]) -> dict[str, Any]:
    """Convert a log destination, adding the `:*` ARN suffix that Step Functions requires."""
    arn = get_path(value, "CloudWatchLogsLogGroup.LogGroupArn")
    if arn in (ABSENT, ""):
        return {}
    return {"cloudWatchLogsLogGroup": {"logGroupArn": f"{str(arn).removesuffix(_ALL_STREAMS)}{_ALL_STREAMS}"}}


def _check_definition_read(update: CheckedUpdate) -> None:
    if update.get("main.definition") is ABSENT:
        raise UpdateFailed(
            "the request must repeat the definition, which could not be decrypted. Check that the state "
            "machine's key is enabled, and grant kms:Decrypt on it"
        )


# With METADATA_ONLY, the definition is "{}" (DescribeStateMachine reference).
_WITHOUT_KEY = WithoutKey(
    denied_code="KmsAccessDeniedException",
    unusable_code="KmsInvalidStateException",
    params={"includedData": "METADATA_ONLY"},
    field="definition",
)
# UpdateStateMachine requires a definition or a role. Sending the unchanged role would need iam:PassRole.
_STATE_MACHINE = Write(
    "UpdateStateMachine",
    {"stateMachineArn": "{id}", "definition": "{main.definition}"},
    check=_check_definition_read,
)
_ROLE = Write("UpdateStateMachine", {"stateMachineArn": "{id}"})
_TAGS = TagWrite(
    "TagResource",
    "UntagResource",
    {"resourceArn": "{id}"},
    serialize_tags=lambda tags: [{"key": tag["Key"], "value": tag["Value"]} for tag in tag_list(tags)],
)
_DEFINITION = Prop(
    substitutions="DefinitionSubstitutions",
    write=_STATE_MACHINE,
    request_path="definition",
    serialize=json_document.write,
    effect="the current definition is overwritten, but running executions keep using it",
    evidence="DescribeStateMachine reference",
)

STATE_MACHINE = ResourceType(
    name="AWS::StepFunctions::StateMachine",
    attributes={"Name": id_after(":")},
    camel_case_api=True,
    not_found_codes=("StateMachineDoesNotExist",),
    calls=(
        Call(
            "DescribeStateMachine",
            {"stateMachineArn": "{id}"},
            status_path="status",
            without_key=_WITHOUT_KEY,
        ),
        build_tags_call(
            "ListTagsForResource",
            {"resourceArn": "{id}"},
            "tags",
            ("ResourceNotFound", "StateMachineDoesNotExist"),
        ),
    ),
    creation_marker="creationDate",
    properties={
        "Definition": replace(_DEFINITION, convert=json_document, alternate="DefinitionString"),
        "DefinitionString": replace(_DEFINITION, response_path=None, alternate="Definition"),
        "EncryptionConfiguration": Prop(
            pick(
                Type="type", KmsKeyId="kmsKeyId", KmsDataKeyReusePeriodSeconds="kmsDataKeyReusePeriodSeconds"
            ),
            empty={},
            dependent_actions=KEY_USE,
            encrypts=("Definition", "DefinitionString"),
            write=_STATE_MACHINE,
            unset={"Type": "AWS_OWNED_KEY"},
            warn=by_direction(
                changed="executions and their readers need access to the expected key",
                removed="an AWS owned key replaces the customer managed key, so no key policy limits access",
                is_set=lambda config: mapping_or_empty(config).get("KmsKeyId"),
            ),
            initial_value={"Type": "AWS_OWNED_KEY"},
            evidence=RECORDED,
        ),
        "LoggingConfiguration": Prop(
            pick(
                Level="level",
                IncludeExecutionData="includeExecutionData",
                Destinations=(
                    "destinations",
                    map_items(Converter(read=_convert_destination, write=_serialize_destination)),
                ),
            ),
            empty={},
            write=_STATE_MACHINE,
            unset={"Level": "OFF", "IncludeExecutionData": False, "Destinations": []},
        ),
        "LoggingConfiguration.IncludeExecutionData": Prop(default=False, evidence=UNDOCUMENTED),
        "LoggingConfiguration.Level": Prop(initial_value="OFF", evidence=TEMPLATE_REFERENCE),
        "RoleArn": Prop(write=_ROLE),
        "StateMachineName": Prop(response_path="name"),
        "StateMachineType": Prop(
            response_path="type", default="STANDARD", evidence="CreateStateMachine reference"
        ),
        "Tags": Prop(tag_list, response_path="tags", empty=[], write=_TAGS),
        "TracingConfiguration": Prop(
            wrap_in("Enabled"),
            response_path="tracingConfiguration.enabled",
            empty={"Enabled": False},
            write=_STATE_MACHINE,
            request_path="tracingConfiguration.enabled",
        ),
        "TracingConfiguration.Enabled": Prop(initial_value=False, evidence=RECORDED),
    },
    expansions=(expand_s3_object("Definition", substitutions=_DEFINITION.substitutions),),
    dependencies=(
        only_with(
            "EncryptionConfiguration.Type",
            "CUSTOMER_MANAGED_KMS_KEY",
            paths=(
                "EncryptionConfiguration.KmsDataKeyReusePeriodSeconds",
                "EncryptionConfiguration.KmsKeyId",
            ),
            evidence="EncryptionConfiguration reference",
        ),
        required_by(
            "EncryptionConfiguration.Type",
            "CUSTOMER_MANAGED_KMS_KEY",
            path="EncryptionConfiguration.KmsKeyId",
            evidence="EncryptionConfiguration reference",
        ),
        only_with(
            "LoggingConfiguration.Destinations",
            paths=("LoggingConfiguration.Level",),
            value="OFF",
            evidence="LoggingConfiguration reference",
        ),
    ),
    # States name each other, and the fields of a state depend on its type (States Language specification).
    reverted_together=(("Definition",),),
    writes=(_ROLE, _STATE_MACHINE, _TAGS),
    update_handler=UpdateHandler(
        not_resent=("DefinitionS3Location", "DefinitionSubstitutions"),
        evidence="the Step Functions resource provider accepts one definition, and returns DefinitionString",
    ),
)

ALIAS = ResourceType(
    name="AWS::StepFunctions::StateMachineAlias",
    update_handler=UpdateHandler(not_resent=("DeploymentPreference",), evidence=CDKD_PROVIDER),
)
