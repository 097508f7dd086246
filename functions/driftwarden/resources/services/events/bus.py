"""Amazon EventBridge event buses and API destinations."""

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.resources.services.events.rule import NOT_FOUND_CODES
from driftwarden.resources.spec.attached_policies import parse_statements
from driftwarden.resources.spec.children import ChildCollection, DeclaredBy, ParentType, Removal, list_call
from driftwarden.resources.spec.citations import CDKD_READER, LIVE_REVERT, RECORDED, TEMPLATE_REFERENCE
from driftwarden.resources.spec.controllers import ControlledValue, is_undeclared
from driftwarden.resources.spec.converters import json_document, non_empty, pick, tag_list, wrap_in
from driftwarden.resources.spec.dependencies import mutually_exclusive
from driftwarden.resources.spec.iam_actions import KEY_USE
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import CheckedUpdate, ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_list, get_path
from driftwarden.resources.spec.siblings import refers_to
from driftwarden.resources.spec.tagging_api import build_arn_template, build_tags_call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler
from driftwarden.resources.spec.value_pairs import pair_grant, pair_sets
from driftwarden.resources.spec.warnings import RevertWarning, sets_another_value
from driftwarden.resources.spec.writes import RequestBody, TagWrite, Write


def _check_queue_stays(update: CheckedUpdate) -> None:
    """Only an empty ARN removes the dead-letter queue, and botocore does not send one."""
    if update.differs("DeadLetterConfig") and update.is_unset("DeadLetterConfig.Arn"):
        raise UpdateFailed(
            "EventBridge keeps a dead-letter queue that an update omits, and the AWS SDK cannot clear it. "
            "Remove the queue from the bus in the console"
        )


def _drop_needless_resets(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
    """Do not clear a field that has no value."""
    return {
        name: value
        for name, value in request.items()
        if name == "Name" or update.differs(name) or update.live.get(name)
    }


# The reference says that a bus without KmsKeyIdentifier gets an AWS owned key, so unchanged values are
# resent. Other omitted fields are kept.
_BUS = Write(
    "UpdateEventBus",
    {"Name": "{id}"},
    body=RequestBody.ALL_PROPERTIES,
    check=_check_queue_stays,
    finalize_request=_drop_needless_resets,
)
_NO_LOGS: Final = {"IncludeDetail": "NONE", "Level": "OFF"}
_PERMISSION = Write("PutPermission", {"EventBusName": "{id}"})
_REMOVE_PERMISSION = Write(
    "RemovePermission",
    {"EventBusName": "{id}", "RemoveAllPermissions": True},
    already_applied_codes=("ResourceNotFoundException",),
)
_EVENT_BUS_TAGS = TagWrite("TagResource", "UntagResource", {"ResourceARN": "{main.Arn}"})


def _omit_empty_queue(queue: Mapping[str, Any]) -> Any:
    if queue.get("Arn"):
        return queue
    return ABSENT


def _declares_policy(bus: ResourceState) -> bool:
    """Return whether the policy as a whole is declared, rather than merely captured."""
    return bool(bus.properties.get("Policy"))


_GET_BUS_POLICY = Call(
    "DescribeEventBus",
    {"Name": "{id}"},
    result_path="Policy",
    cached_path="main.Policy",
    when=lambda read: bool(read.get("live.Policy", None)) and not _declares_policy(read.record),
)


def _resolve_attached_statements(value: ControlledValue) -> Any:
    """Return the expected policy of a bus, to which EventBusPolicy resources of any stack add statements.

    Those attached statements are expected as they are now. The bus's own statements stay as expected. If the
    template has no `Policy`, the expected one was only recorded after a deploy. A statement that is gone is
    then no longer expected, and if none of its own remain, no policy is (ABSENT).
    """
    expected = get_list(value.expected, "Statement")
    actual = get_list(value.actual, "Statement")
    if not expected or expected == actual:
        return value.expected

    attached_ids = {
        other.properties.get("StatementId")
        for other in value.all_stacks.find_by_type("AWS::Events::EventBusPolicy")
        if refers_to(other.properties.get("EventBusName"), value.record, "Name")
    }
    if not _declares_policy(value.record):
        live_ids = {get_path(item, "Sid") for item in actual}
        expected = [item for item in expected if get_path(item, "Sid") in live_ids]

    own = [item for item in expected if get_path(item, "Sid") not in attached_ids]
    attached = [item for item in actual if get_path(item, "Sid") in attached_ids]
    # Without an expected policy, the collection PolicyStatements checks each statement.
    if own or _declares_policy(value.record):
        return {**value.expected, "Statement": [*own, *attached]}
    return ABSENT


_LIST_RULE_TARGETS = list_call("ListTargetsByRule", {"EventBusName": "{id}"}, "Targets")
_EVENT_BUS_CHILDREN = (
    # Each AWS::Events::EventBusPolicy owns only one statement of the bus's policy.
    ChildCollection(
        name="PolicyStatements",
        calls=(_GET_BUS_POLICY,),
        list_children=lambda read: parse_statements(read.fetch(_GET_BUS_POLICY)),
        identity="Sid",
        declared_by=(
            DeclaredBy(
                "AWS::Events::EventBusPolicy", parent="EventBusName", keys="StatementId", values=pair_grant
            ),
        ),
        unless_reported="Policy",
        created_by="PutPermission",
        effect="An added statement changes who can use the bus",
        removal=Removal(
            Write("RemovePermission", {"EventBusName": "{id}", "StatementId": "{child.Sid}"}),
            resources=("*",),
            warning="the statement's grant or denial no longer applies",
            allows_bulk_revert=True,
        ),
    ),
    ChildCollection(
        name="Rules",
        calls=(list_call("ListRules", {"EventBusName": "{id}"}, "Rules"), _LIST_RULE_TARGETS),
        identity="Name",
        describe=lambda rule, read: {"Targets": read.fetch(_LIST_RULE_TARGETS, Rule=rule["Name"])},
        declared_by=(
            DeclaredBy("AWS::Events::Rule", child_key="Arn", values=pair_sets("Targets[*].Arn")),
            DeclaredBy("AWS::Events::Rule", parent="EventBusName", keys="Name"),
        ),
        # Archives, schema discovery and other services create managed rules.
        is_implicit=lambda rule, _: bool(rule.get("ManagedBy")),
        created_by="PutRule",
        effect="An added rule forwards events from the bus",
        removal=Removal(
            Write("DeleteRule", {"EventBusName": "{id}", "Name": "{child.Name}"}),
            resources=("{child.Arn}",),
            warning="the rule's targets stop receiving events",
            prepare=Write(
                "RemoveTargets",
                {
                    "EventBusName": "{id}",
                    "Rule": "{child.Name}",
                    "Ids": lambda read: [target["Id"] for target in read.get("child.Targets", [])] or ABSENT,
                },
            ),
        ),
    ),
)

EVENT_BUS = ParentType(
    name="AWS::Events::EventBus",
    attributes={"Arn": build_arn_template("events", "event-bus/{id}")},
    not_found_codes=NOT_FOUND_CODES,
    calls=(
        Call("DescribeEventBus", {"Name": "{id}"}),
        build_tags_call("ListTagsForResource", {"ResourceARN": "{main.Arn}"}, "Tags"),
    ),
    children=_EVENT_BUS_CHILDREN,
    creation_marker="CreationTime",
    properties={
        "DeadLetterConfig": Prop(
            wrap_in("Arn"),
            response_path="DeadLetterConfig.Arn",
            empty={"Arn": ""},
            write=_BUS,
            serialize=_omit_empty_queue,
            unset=ABSENT,
            evidence=CDKD_READER,
        ),
        "Description": Prop(empty="", write=_BUS),
        "KmsKeyIdentifier": Prop(
            empty="",
            dependent_actions=KEY_USE,
            write=_BUS,
            warn=RevertWarning(
                "senders and archives without access to the expected KMS key fail", sets_another_value
            ),
        ),
        "LogConfig": Prop(
            non_empty(pick("IncludeDetail", "Level")),
            write=_BUS,
            unset=_NO_LOGS,
            initial_value=_NO_LOGS,
            evidence=RECORDED,
        ),
        "Name": Prop(),
        "Policy": Prop(
            non_empty(json_document),
            never_defaulted=True,
            controlled_by=_resolve_attached_statements,
            survives_deploy=is_undeclared,
            write=_PERMISSION,
            remove=_REMOVE_PERMISSION,
            effect="the set of accounts that can send events changes",
            evidence=RECORDED,
        ),
        "Tags": Prop(tag_list, response_path="tags", empty=[], write=_EVENT_BUS_TAGS),
    },
)


API_DESTINATION = ResourceType(
    name="AWS::Events::ApiDestination",
    update_handler=UpdateHandler(reset_values={"InvocationRateLimitPerSecond": 300}, evidence=LIVE_REVERT),
)


CONNECTION = ResourceType(
    name="AWS::Events::Connection",
    dependencies=mutually_exclusive(
        *(f"AuthParameters.{kind}Parameters" for kind in ("ApiKeyAuth", "BasicAuth", "OAuth")),
        evidence="registry schema: `oneOf`",
    ),
)

ARCHIVE = ResourceType(
    name="AWS::Events::Archive",
    properties={
        "RetentionDays": Prop(initial_value=0, unlimited=0, evidence=TEMPLATE_REFERENCE),
    },
    has_data=True,
)
