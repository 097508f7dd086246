"""Glue jobs, crawlers, triggers, workflows and security configurations."""

from collections.abc import Callable, Mapping
from typing import Any

from driftwarden.core.model import ABSENT, UNKNOWN, Properties
from driftwarden.resources.cloud_control import CLOUD_CONTROL_WRITE
from driftwarden.resources.services.glue.tags import NOT_FOUND, build_tag_calls, get_name
from driftwarden.resources.spec.citations import (
    LIVE_DEFAULT,
    LIVE_REVERT,
    RECORDED,
    SCHEMA_DESCRIPTION,
    TEMPLATE_REFERENCE,
)
from driftwarden.resources.spec.converters import (
    Converter,
    convert_fields,
    map_items,
    pick,
    pick_with_defaults,
    rename_fields,
    tag_list,
)
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import Model, UpdateHandler, drop_fields
from driftwarden.resources.spec.watched import WatchedField

WORKFLOW = ResourceType(
    name="AWS::Glue::Workflow",
    not_found_codes=NOT_FOUND,
    calls=(
        Call("GetWorkflow", {"Name": "{id}", "IncludeGraph": False}, result_path="Workflow"),
        *build_tag_calls("workflow"),
    ),
    creation_marker="CreatedOn",
    properties={
        "DefaultRunProperties": Prop(empty={}),
        "Description": Prop(empty=""),
        "MaxConcurrentRuns": Prop(),
        "Name": Prop(read=get_name),
        "Tags": Prop(tag_list, response_path="tags", empty=[]),
    },
    writes=(CLOUD_CONTROL_WRITE,),
)


def _get_initial_timeout(job: Properties) -> Any:
    """Return UNKNOWN if Glue can have chosen the timeout, which depends on the job's first version."""
    if job.get("Timeout", 0) in (0, 480, 2880) or get_path(job, "Command.Name") == "gluestreaming":
        return UNKNOWN
    return ABSENT


def _convert_encryption(configuration: Mapping[str, Any]) -> dict[str, Any]:
    pick_fields = pick("CloudWatchEncryption", "JobBookmarksEncryption", S3Encryptions="S3Encryption")
    configured: dict[str, Any] = pick_fields(configuration.get("EncryptionConfiguration", {}))
    return {"CloudWatchEncryption": {}, "JobBookmarksEncryption": {}, "S3Encryptions": []} | configured


SECURITY_CONFIGURATION = ResourceType(
    name="AWS::Glue::SecurityConfiguration",
    not_found_codes=NOT_FOUND,
    calls=(Call("GetSecurityConfiguration", {"Name": "{id}"}, result_path="SecurityConfiguration"),),
    creation_marker="CreatedTimeStamp",
    properties={"EncryptionConfiguration": Prop(_convert_encryption, response_path="main"), "Name": Prop()},
)


def _build_defaulted_reader(path: str, value: Any) -> Callable[[ResourceRead], Any]:
    """Build a reader for the object in `path` (`Parent.Field`) that defaults the field to `value`."""
    parent, name = path.split(".")

    def read(context: ResourceRead) -> Any:
        return pick_with_defaults({name: value})(context.get(f"main.{parent}", {}))

    return read


def _choose_workers_or_capacity(model: Model, _: Properties) -> None:
    """AWS derives the capacity from the workers, but rejects a job that has both."""
    if model.get("WorkerType"):
        drop_fields(model, "MaxCapacity")
    else:
        drop_fields(model, "NumberOfWorkers", "WorkerType")
    if model.get("WorkerType") or model.get("MaxCapacity"):
        drop_fields(model, "AllocatedCapacity")


JOB = ResourceType(
    name="AWS::Glue::Job",
    not_found_codes=NOT_FOUND,
    calls=(Call("GetJob", {"JobName": "{id}"}, result_path="Job"), *build_tag_calls("job")),
    creation_marker="CreatedOn",
    properties={
        "AllocatedCapacity": Prop(
            response_path="AllocatedCapacity",
            empty=0,
            is_empty_placeholder=True,
            initial_value=UNKNOWN,
            unreadable_reason="Glue derives it from the declared capacity",
            evidence="Job reference: deprecated",
        ),
        "Command": Prop(empty={}),
        "Connections": Prop(read=_build_defaulted_reader("Connections.Connections", [])),
        "DefaultArguments": Prop(empty={}, never_defaulted=True, evidence=SCHEMA_DESCRIPTION),
        "Description": Prop(empty=""),
        "ExecutionClass": Prop(empty="", initial_value="STANDARD", evidence=RECORDED),
        "ExecutionProperty": Prop(read=_build_defaulted_reader("ExecutionProperty.MaxConcurrentRuns", 1)),
        "ExecutionProperty.MaxConcurrentRuns": Prop(initial_value=1, evidence=TEMPLATE_REFERENCE),
        "GlueVersion": Prop(empty="", initial_value=UNKNOWN, evidence=RECORDED),
        "JobMode": Prop(
            empty="", default="SCRIPT", initial_value=UNKNOWN, evidence=f"{RECORDED}; Job reference"
        ),
        "JobRunQueuingEnabled": Prop(empty=False),
        "LogUri": Prop(empty=""),
        "MaintenanceWindow": Prop(empty=""),
        "MaxCapacity": Prop(empty=0, is_empty_placeholder=True, initial_value=UNKNOWN, evidence=RECORDED),
        "MaxRetries": Prop(empty=0),
        "Name": Prop(read=get_name),
        "NonOverridableArguments": Prop(empty={}, never_defaulted=True, evidence=SCHEMA_DESCRIPTION),
        "NotificationProperty": Prop(
            read=_build_defaulted_reader("NotificationProperty.NotifyDelayAfter", 0)
        ),
        "NumberOfWorkers": Prop(empty=0, is_empty_placeholder=True, initial_value=UNKNOWN, evidence=RECORDED),
        "Role": Prop(empty=""),
        "SecurityConfiguration": Prop(empty=""),
        "SourceControlDetails": Prop(empty={}),
        "Tags": Prop(tag_list, response_path="tags", empty=[]),
        "Timeout": Prop(
            empty=0,
            is_empty_placeholder=True,
            initial_value=_get_initial_timeout,
            evidence=f"{RECORDED}; CreateJob reference",
        ),
        "WorkerType": Prop(empty="", initial_value=UNKNOWN, evidence=RECORDED),
    },
    writes=(CLOUD_CONTROL_WRITE,),
    update_handler=UpdateHandler(finalize_model=_choose_workers_or_capacity, evidence=LIVE_REVERT),
)

_DYNAMODB_TARGET: Converter = rename_fields({"scanAll": "ScanAll", "scanRate": "ScanRate"})


def _read_schedule_state(context: ResourceRead) -> Any:
    state = context.get("Schedule.State")
    if state == "TRANSITIONING":
        return UNKNOWN
    return state


CRAWLER = ResourceType(
    name="AWS::Glue::Crawler",
    not_found_codes=NOT_FOUND,
    calls=(Call("GetCrawler", {"Name": "{id}"}, result_path="Crawler"), *build_tag_calls("crawler")),
    creation_marker="CreationTime",
    non_schema_fields={
        "ScheduleState": WatchedField(_read_schedule_state, safe=("SCHEDULED",), derived_from=("Schedule",)),
    },
    properties={
        "Classifiers": Prop(empty=[]),
        "Configuration": Prop(empty=""),
        "CrawlerSecurityConfiguration": Prop(empty=""),
        "DatabaseName": Prop(empty=""),
        "Description": Prop(empty=""),
        "LakeFormationConfiguration": Prop(empty={}),
        "LineageConfiguration": Prop(empty={}),
        "Name": Prop(read=get_name),
        "RecrawlPolicy": Prop(empty={}),
        "RecrawlPolicy.RecrawlBehavior": Prop(initial_value="CRAWL_EVERYTHING", evidence=LIVE_DEFAULT),
        "Role": Prop(empty=""),
        "Schedule": Prop(pick("ScheduleExpression"), empty={}),
        "Schedule.ScheduleExpression": Prop(never_defaulted=True, evidence=RECORDED),
        "SchemaChangePolicy": Prop(empty={}),
        "TablePrefix": Prop(empty=""),
        "Tags": Prop(tag_list, response_path="tags", empty=[]),
        "Targets": Prop(convert_fields(DynamoDBTargets=map_items(_DYNAMODB_TARGET)), empty={}),
    },
    writes=(CLOUD_CONTROL_WRITE,),
    update_handler=UpdateHandler(
        reset_values={
            "SchemaChangePolicy": {
                "DeleteBehavior": "DEPRECATE_IN_DATABASE",
                "UpdateBehavior": "UPDATE_IN_DATABASE",
            }
        },
        evidence=LIVE_REVERT,
    ),
)


def _read_trigger_state(context: ResourceRead) -> Any:
    """Return whether the trigger is active. An on-demand trigger has no such setting."""
    state = context.get("State")
    if context.get("Type") == "ON_DEMAND":
        return ABSENT
    if state in ("ACTIVATING", "ACTIVATED"):
        return "ACTIVATED"
    if state in ("CREATED", "DEACTIVATING", "DEACTIVATED"):
        return "DEACTIVATED"
    return UNKNOWN


TRIGGER = ResourceType(
    name="AWS::Glue::Trigger",
    deploy_inputs=("StartOnCreation",),
    not_found_codes=NOT_FOUND,
    calls=(
        Call("GetTrigger", {"Name": "{id}"}, result_path="Trigger", status_path="State"),
        *build_tag_calls("trigger"),
    ),
    non_schema_fields={
        "State": WatchedField(_read_trigger_state, derived_from=("StartOnCreation", "Type")),
    },
    properties={
        "Actions": Prop(empty=[]),
        "Description": Prop(empty=""),
        "EventBatchingCondition": Prop(empty={}),
        "Name": Prop(read=get_name),
        "Predicate": Prop(pick_with_defaults({"Logical": "", "Conditions": []}), empty={}),
        "Schedule": Prop(empty=""),
        "Tags": Prop(tag_list, response_path="tags", empty=[]),
        "Type": Prop(empty=""),
        "WorkflowName": Prop(empty=""),
    },
    writes=(CLOUD_CONTROL_WRITE,),
)
