"""Glue jobs, crawlers, triggers, workflows and security configurations."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from driftwarden.model import UNKNOWN
from driftwarden.resources.cloud_control import PATCH_READS, PATCHED
from driftwarden.resources.contexts import Reading
from driftwarden.resources.convert import Converter, completed, each, inside, pick, renamed, tag_list
from driftwarden.resources.glue.tags import GONE, name_of, tagged
from driftwarden.resources.sources import RECORDED
from driftwarden.resources.spec import Call, Prop, ResourceType

WORKFLOW = ResourceType(
    name="AWS::Glue::Workflow",
    service="glue",
    gone=GONE,
    calls=(Call("GetWorkflow", {"Name": "{id}", "IncludeGraph": False}, at="Workflow"), *tagged("workflow")),
    properties={
        "DefaultRunProperties": Prop(empty={}),
        "Description": Prop(empty=""),
        "MaxConcurrentRuns": Prop(),
        "Name": Prop(read=name_of),
        "Tags": Prop(tag_list, at="tags", empty=[]),
    },
    asks=PATCH_READS,
    writes=(PATCHED,),
)


def _encryption(configuration: Mapping[str, Any]) -> dict[str, Any]:
    members = pick("CloudWatchEncryption", "JobBookmarksEncryption", S3Encryptions="S3Encryption")
    stated: dict[str, Any] = members(configuration.get("EncryptionConfiguration", {}))
    return {"CloudWatchEncryption": {}, "JobBookmarksEncryption": {}, "S3Encryptions": []} | stated


SECURITY_CONFIGURATION = ResourceType(
    name="AWS::Glue::SecurityConfiguration",
    service="glue",
    gone=GONE,
    calls=(Call("GetSecurityConfiguration", {"Name": "{id}"}, at="SecurityConfiguration"),),
    properties={"EncryptionConfiguration": Prop(_encryption, at="main"), "Name": Prop()},
)


def _with(member: str, value: Any) -> Callable[[Reading], Any]:
    """Build a reader for the object in `path` (`Parent.Field`) that defaults the field to `value`."""
    holder, name = member.split(".")

    def read(reading: Reading) -> Any:
        return completed({name: value})(reading.get(f"main.{holder}", {}))

    return read


JOB = ResourceType(
    name="AWS::Glue::Job",
    service="glue",
    gone=GONE,
    calls=(Call("GetJob", {"JobName": "{id}"}, at="Job"), *tagged("job")),
    properties={
        "AllocatedCapacity": Prop(
            at="AllocatedCapacity",
            empty=0,
            filled=UNKNOWN,
            unread="Glue derives it from the declared capacity",
            evidence="Job reference: deprecated",
        ),
        "Command": Prop(empty={}),
        "Connections": Prop(read=_with("Connections.Connections", [])),
        "DefaultArguments": Prop(empty={}),
        "Description": Prop(empty=""),
        "ExecutionClass": Prop(empty="", filled="STANDARD", evidence=RECORDED),
        "ExecutionProperty": Prop(read=_with("ExecutionProperty.MaxConcurrentRuns", 1)),
        "GlueVersion": Prop(empty="", filled=UNKNOWN, evidence=RECORDED),
        "JobMode": Prop(empty="", filled=UNKNOWN, evidence=RECORDED),
        "JobRunQueuingEnabled": Prop(empty=False),
        "LogUri": Prop(empty=""),
        "MaintenanceWindow": Prop(empty=""),
        "MaxCapacity": Prop(empty=0, filled=UNKNOWN, evidence=RECORDED),
        "MaxRetries": Prop(empty=0),
        "Name": Prop(read=name_of),
        "NonOverridableArguments": Prop(empty={}),
        "NotificationProperty": Prop(read=_with("NotificationProperty.NotifyDelayAfter", 0)),
        "NumberOfWorkers": Prop(empty=0, filled=UNKNOWN, evidence=RECORDED),
        "Role": Prop(empty=""),
        "SecurityConfiguration": Prop(empty=""),
        "SourceControlDetails": Prop(empty={}),
        "Tags": Prop(tag_list, at="tags", empty=[]),
        "Timeout": Prop(empty=0, filled=UNKNOWN, evidence=RECORDED),
        "WorkerType": Prop(empty="", filled=UNKNOWN, evidence=RECORDED),
    },
    asks=PATCH_READS,
    writes=(PATCHED,),
)

_DYNAMODB_TARGET: Converter = renamed({"scanAll": "ScanAll", "scanRate": "ScanRate"})

CRAWLER = ResourceType(
    name="AWS::Glue::Crawler",
    service="glue",
    gone=GONE,
    calls=(Call("GetCrawler", {"Name": "{id}"}, at="Crawler"), *tagged("crawler")),
    properties={
        "Classifiers": Prop(empty=[]),
        "Configuration": Prop(empty=""),
        "CrawlerSecurityConfiguration": Prop(empty=""),
        "DatabaseName": Prop(empty=""),
        "Description": Prop(empty=""),
        "LakeFormationConfiguration": Prop(empty={}),
        "LineageConfiguration": Prop(empty={}),
        "Name": Prop(read=name_of),
        "RecrawlPolicy": Prop(empty={}),
        "Role": Prop(empty=""),
        "Schedule": Prop(pick("ScheduleExpression"), empty={}),
        "SchemaChangePolicy": Prop(empty={}),
        "TablePrefix": Prop(empty=""),
        "Tags": Prop(tag_list, at="tags", empty=[]),
        "Targets": Prop(inside(DynamoDBTargets=each(_DYNAMODB_TARGET)), empty={}),
    },
    asks=PATCH_READS,
    writes=(PATCHED,),
)

TRIGGER = ResourceType(
    name="AWS::Glue::Trigger",
    service="glue",
    gone=GONE,
    calls=(Call("GetTrigger", {"Name": "{id}"}, at="Trigger"), *tagged("trigger")),
    properties={
        "Actions": Prop(empty=[]),
        "Description": Prop(empty=""),
        "EventBatchingCondition": Prop(empty={}),
        "Name": Prop(read=name_of),
        "Predicate": Prop(completed({"Logical": "", "Conditions": []}), empty={}),
        "Schedule": Prop(empty=""),
        "Tags": Prop(tag_list, at="tags", empty=[]),
        "Type": Prop(empty=""),
        "WorkflowName": Prop(empty=""),
    },
    asks=PATCH_READS,
    writes=(PATCHED,),
)
