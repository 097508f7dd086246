"""AWS CodeBuild."""

from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from typing import Any, Final

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT, UNKNOWN, Properties
from driftwarden.resources.spec.attached_policies import RESOURCE_SHARE, build_optional_policy
from driftwarden.resources.spec.batch import RESOURCE_NAMES, BatchRead
from driftwarden.resources.spec.children import ChildCollection, ParentType
from driftwarden.resources.spec.citations import RECORDED, TEMPLATE_REFERENCE, TERRAFORM, UNDOCUMENTED
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.converters import (
    capitalize_keys,
    map_items,
    pick_camel,
    tag_list,
    to_request_value,
)
from driftwarden.resources.spec.dependencies import only_with, required_by
from driftwarden.resources.spec.iam_actions import VPC_LOOKUPS
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import CheckedUpdate, ResourceRead, ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.tagging_api import build_arn_template
from driftwarden.resources.spec.warnings import RevertWarning, becomes
from driftwarden.resources.spec.watched import WatchedField, watch_elements
from driftwarden.resources.spec.writes import CustomWrite, RequestBody, Write

_SOURCE: Final = pick_camel(
    "Type",
    "Location",
    "GitCloneDepth",
    "ReportBuildStatus",
    "InsecureSsl",
    "SourceIdentifier",
    BuildSpec="buildspec",
    GitSubmodulesConfig=("gitSubmodulesConfig", capitalize_keys()),
    BuildStatusConfig=("buildStatusConfig", capitalize_keys()),
)
_ARTIFACTS: Final = pick_camel(
    "Type",
    "Location",
    "Path",
    "NamespaceType",
    "Name",
    "Packaging",
    "OverrideArtifactName",
    "EncryptionDisabled",
    "ArtifactIdentifier",
)
_ENVIRONMENT: Final = pick_camel(
    "Type",
    "Image",
    "ComputeType",
    "PrivilegedMode",
    "Certificate",
    "ImagePullCredentialsType",
    "HostKernel",
    RegistryCredential=("registryCredential", pick_camel("Credential", "CredentialProvider")),
    EnvironmentVariables=("environmentVariables", map_items(pick_camel("Name", "Type", "Value"))),
    Fleet=("fleet", capitalize_keys()),
    DockerServer=("dockerServer", pick_camel("ComputeType", "SecurityGroupIds")),
)
_CLOUDWATCH_LOGS: Final = pick_camel("Status", "GroupName", "StreamName")
_S3_LOGS: Final = pick_camel("Status", "Location", "EncryptionDisabled", "BucketOwnerAccess")
_BATCH: Final = pick_camel(
    "ServiceRole",
    "CombineArtifacts",
    "BatchReportMode",
    "TimeoutInMins",
    Restrictions=("restrictions", pick_camel("MaximumBuildsAllowed", "ComputeTypesAllowed")),
)
_CACHE: Final = pick_camel("Type", "Location", "Modes", "CacheNamespace")
_VPC: Final = pick_camel("VpcId", "Subnets", "SecurityGroupIds")
_LOGS: Final = pick_camel(CloudWatchLogs=("cloudWatchLogs", _CLOUDWATCH_LOGS), S3Logs=("s3Logs", _S3_LOGS))
_DEFAULT_LOGS: Final = {"CloudWatchLogs": {"Status": "ENABLED"}, "S3Logs": {"Status": "DISABLED"}}


def _get_initial_timeout(minutes: int, project: Properties) -> Any:
    """Return a timeout's default, unless the builds run on Lambda, which has its own limit."""
    if "LAMBDA" in str(get_path(project, "Environment.Type")):
        return ABSENT
    return minutes


def _convert_logs(project: Mapping[str, Any]) -> dict[str, Any]:
    converted: dict[str, Any] = _LOGS(project.get("logsConfig", {}))
    return {name: defaults | converted.get(name, {}) for name, defaults in _DEFAULT_LOGS.items()}


def _convert_vpc(config: Mapping[str, Any]) -> dict[str, Any]:
    """Convert `vpcConfig`, which is empty for a project outside a VPC."""
    if not config.get("vpcId"):
        return {}
    converted: dict[str, Any] = _VPC(config)
    return {"Subnets": [], "SecurityGroupIds": []} | converted


def _read_environment(context: ResourceRead) -> dict[str, Any]:
    converted: dict[str, Any] = _ENVIRONMENT(context.get("main.environment", {}))
    return {"EnvironmentVariables": []} | converted


_PULL_REQUESTS: Final = pick_camel("RequiresCommentApproval", "ApproverRoles")
_WEBHOOK: Final = pick_camel(
    "BuildType",
    FilterGroups=(
        "filterGroups",
        map_items(map_items(pick_camel("Type", "Pattern", "ExcludeMatchedPattern"))),
    ),
    ScopeConfiguration=("scopeConfiguration", pick_camel("Name", "Domain", "Scope")),
    PullRequestBuildPolicy=("pullRequestBuildPolicy", _PULL_REQUESTS),
)


def _convert_triggers(webhook: Mapping[str, Any]) -> dict[str, Any]:
    converted: dict[str, Any] = _WEBHOOK(webhook)
    return {"Webhook": True} | converted


def _get_live_tags(context: ResourceRead) -> Any:
    """Return the live tags to resend, because UpdateProject removes omitted tags."""
    return capitalize_keys().write(tag_list(context.get("main.tags", [])))


_STRUCTURES: Final = ("artifacts", "environment", "secondaryArtifacts", "secondarySources", "source")
_UNCAPTURED_FIELDS: Final = ("auth", "bucketOwnerAccess", "hostKernel")
"""Fields of those structures that cdkd does not capture."""


def _preserve_uncaptured_fields(update: ResourceUpdate, request: dict[str, Any]) -> Mapping[str, Any]:
    """Resend uncaptured fields such as source credentials, because the update replaces whole structures."""
    declared = capitalize_keys().write(update.read_context.properties)
    replaced = {
        name: _merge_uncaptured(request[name], declared.get(name) or {}, update.get(f"main.{name}", {}))
        for name in _STRUCTURES
        if name in request
    }
    return request | replaced


def _merge_uncaptured(sent: Any, declared: Any, live: Any) -> Any:
    """Add the uncaptured fields to a structure, or to each in a list. Declared values override live ones.

    A field that `sent` already has is kept. Live fields are used only if the revert keeps the `type`.
    """
    if isinstance(sent, list):
        declared_by_id = {_get_identifier(entry): entry for entry in declared}
        live_by_id = {_get_identifier(entry): entry for entry in live}
        merged = []
        for entry in sent:
            key = _get_identifier(entry)
            merged.append(_merge_uncaptured(entry, declared_by_id.get(key, {}), live_by_id.get(key, {})))
        return merged

    uncaptured = {}
    if live.get("type") == sent.get("type"):
        uncaptured = {name: live[name] for name in _UNCAPTURED_FIELDS if name in live}

    # No template can declare what this compute type selects its instances by.
    if "computeConfiguration" in live and live.get("computeType") == sent.get("computeType"):
        uncaptured["computeConfiguration"] = live["computeConfiguration"]

    uncaptured |= {name: declared[name] for name in _UNCAPTURED_FIELDS if name in declared}
    return uncaptured | sent


def _preserve_allowed_fleets(update: ResourceUpdate, request: dict[str, Any]) -> Mapping[str, Any]:
    """Resend the fleets to which batch builds are restricted, which no template can declare."""
    batch = request.get("buildBatchConfig")
    fleets = update.get("main.buildBatchConfig.restrictions.fleetsAllowed", [])
    if not (batch and fleets):
        return request
    restrictions = {**batch.get("restrictions", {}), "fleetsAllowed": fleets}
    return request | {"buildBatchConfig": {**batch, "restrictions": restrictions}}


def _get_identifier(entry: Mapping[str, Any]) -> Any:
    return entry.get("sourceIdentifier", entry.get("artifactIdentifier"))


def _update_webhook(update: ResourceUpdate) -> None:
    """Create, update or delete the webhook, which UpdateProject does not manage."""
    desired, live = update.get_values("Triggers", {})
    id_params = update.fill({"projectName": "{id}"})
    if not desired.get("Webhook"):
        update.call("DeleteWebhook", id_params, already_applied_codes=("ResourceNotFoundException",))
        return

    request = to_request_value(_WEBHOOK, desired)
    if not live.get("Webhook"):
        update.call("CreateWebhook", id_params | request)
        return

    request.pop("scopeConfiguration", None)
    update.call("UpdateWebhook", {**id_params, "buildType": "BUILD", "filterGroups": [], **request})


def _removes_webhook(desired: Any, live: Any) -> bool:
    return _has_webhook(live) and not _has_webhook(desired)


def _changes_webhook_scope(desired: Any, live: Any) -> bool:
    both = _has_webhook(desired) and _has_webhook(live)
    return both and desired.get("ScopeConfiguration") != live.get("ScopeConfiguration")


def _has_webhook(triggers: Any) -> bool:
    return isinstance(triggers, Mapping) and bool(triggers.get("Webhook"))


def _check_badge(update: CheckedUpdate) -> None:
    is_enabled = update.differs("BadgeEnabled") and update.desired.get("BadgeEnabled")
    if is_enabled and update.get_desired("Source.Type") == "S3":
        raise UpdateFailed("a project with an S3 source cannot have a badge. Revert its Source too")


_ID_PARAMS: Final = {"name": "{id}", "tags": _get_live_tags}
# Source and artifacts are sent together: a CODEPIPELINE source requires CODEPIPELINE artifacts.
_UPDATE_SOURCE = Write("UpdateProject", _ID_PARAMS, finalize_request=_preserve_uncaptured_fields)
# Each `Write` is a request of its own, with only the properties that name it.
_UPDATE_ENVIRONMENT = Write("UpdateProject", _ID_PARAMS, finalize_request=_preserve_uncaptured_fields)
_SETTINGS = Write("UpdateProject", _ID_PARAMS, check=_check_badge, finalize_request=_preserve_allowed_fleets)
_UPDATE_VISIBILITY = Write(
    "UpdateProjectVisibility", {"projectArn": "{main.arn}"}, body=RequestBody.ALL_PROPERTIES
)
_UPDATE_WEBHOOK = CustomWrite(_update_webhook, ("CreateWebhook", "UpdateWebhook", "DeleteWebhook"))


_SOURCE_AUTH = Prop(unreadable_reason="CodeBuild does not return source credentials", evidence=UNDOCUMENTED)


def _list_source_credentials(context: ResourceRead) -> list[Any]:
    """List the connections and secrets with which the sources are fetched."""
    sources = [context.get("source", {}), *context.get("secondarySources", [])]
    return [source["auth"] for source in sources if get_path(source, "auth.resource") is not ABSENT]


def _list_bucket_owner_access(context: ResourceRead) -> list[str]:
    """List the artifacts and logs that the owner of their bucket may read."""
    artifacts = [
        context.get("artifacts", {}),
        *context.get("secondaryArtifacts", []),
        context.get("logsConfig.s3Logs", {}),
    ]
    shared = [item for item in artifacts if item.get("bucketOwnerAccess", "NONE") != "NONE"]
    return [f"{item.get('location')} {item['bucketOwnerAccess']}" for item in shared]


def _build_policy(arn: str) -> ChildCollection:
    return build_optional_policy(
        "GetResourcePolicy",
        {"resourceArn": arn},
        "policy",
        "ResourceNotFoundException",
        arn=arn,
        declared_by=(RESOURCE_SHARE,),
    )


REPORT_GROUP = ParentType(
    name="AWS::CodeBuild::ReportGroup", service="codebuild", children=(_build_policy("{id}"),)
)

PROJECT = ParentType(
    name="AWS::CodeBuild::Project",
    attributes={"Arn": build_arn_template("codebuild", "project/{id}")},
    camel_case_api=True,
    calls=(Call("BatchGetProjects", {"names": ["{id}"]}, result_path="projects.0"),),
    batches=(
        BatchRead(
            "BatchGetProjects",
            {"names": RESOURCE_NAMES},
            items_path="projects",
            item_name="name",
            max_names=100,
        ),
    ),
    children=(replace(_build_policy(build_arn_template("codebuild", "project/{name}")), is_costly=True),),
    uncaptured=("Triggers",),
    creation_marker="created",
    non_schema_fields={
        "BranchFilter": WatchedField("webhook.branchFilter", empty="", derived_from=("Triggers",)),
        "ComputeConfiguration": WatchedField(
            "environment.computeConfiguration", derived_from=("Environment",)
        ),
        "FleetsAllowed": watch_elements(
            "buildBatchConfig.restrictions.fleetsAllowed", derived_from=("BuildBatchConfig",)
        ),
        "SourceAuth": WatchedField(_list_source_credentials, derived_from=("SecondarySources", "Source")),
        "BucketOwnerAccess": WatchedField(
            _list_bucket_owner_access,
            safe=([],),
            derived_from=("Artifacts", "LogsConfig", "SecondaryArtifacts"),
        ),
    },
    properties={
        "Artifacts": Prop(_ARTIFACTS, empty={}, write=_UPDATE_SOURCE, unset=ABSENT),
        "AutoRetryLimit": Prop(write=_SETTINGS, unset=0),
        "BadgeEnabled": Prop(response_path="badge.badgeEnabled", empty=False, write=_SETTINGS),
        "BuildBatchConfig": Prop(_BATCH, empty={}, write=_SETTINGS),
        "Cache": Prop(
            lambda cache: {"Type": "NO_CACHE"} | _CACHE(cache),
            empty={"Type": "NO_CACHE"},
            write=_SETTINGS,
            serialize=_CACHE,
        ),
        "Cache.Type": Prop(initial_value="NO_CACHE", evidence=RECORDED),
        "ConcurrentBuildLimit": Prop(
            write=_SETTINGS,
            default=-1,
            unlimited=-1,
            never_defaulted=True,
            evidence="UpdateProject reference: -1 means no limit",
        ),
        "Description": Prop(empty="", write=_SETTINGS),
        "EncryptionKey": Prop(
            empty="",
            keeps_alias=True,
            initial_value=UNKNOWN,
            write=_SETTINGS,
            unset=ABSENT,
            effect="reading new build artifacts requires a different key",
            evidence=RECORDED,
        ),
        "Environment": Prop(read=_read_environment, write=_UPDATE_ENVIRONMENT, serialize=_ENVIRONMENT),
        "Environment.HostKernel": Prop(if_declared=True),
        "FileSystemLocations": Prop(
            map_items(pick_camel("Type", "Location", "MountPoint", "Identifier", "MountOptions")),
            empty=[],
            kind=ComparisonKind.SET,
            write=_SETTINGS,
            evidence=TERRAFORM,
        ),
        "LogsConfig": Prop(
            _convert_logs, response_path="main", write=_SETTINGS, serialize=_LOGS, unset=_DEFAULT_LOGS
        ),
        "LogsConfig.CloudWatchLogs": Prop(
            initial_value={"Status": "ENABLED"}, evidence="LogsConfig reference"
        ),
        "LogsConfig.CloudWatchLogs.Status": Prop(initial_value="ENABLED", evidence="LogsConfig reference"),
        "LogsConfig.S3Logs.Status": Prop(initial_value="DISABLED", evidence="LogsConfig reference"),
        "Name": Prop(),
        "QueuedTimeoutInMinutes": Prop(
            write=_SETTINGS, unset=480, initial_value=partial(_get_initial_timeout, 480), evidence=RECORDED
        ),
        "ResourceAccessRole": Prop(empty="", write=_UPDATE_VISIBILITY, unset=ABSENT),
        "SecondaryArtifacts": Prop(
            map_items(_ARTIFACTS), empty=[], kind=ComparisonKind.SET, write=_UPDATE_SOURCE, evidence=TERRAFORM
        ),
        "SecondarySourceVersions": Prop(
            map_items(pick_camel("SourceIdentifier", "SourceVersion")),
            empty=[],
            kind=ComparisonKind.SET,
            write=_UPDATE_SOURCE,
            evidence=TERRAFORM,
        ),
        "SecondarySources": Prop(
            map_items(_SOURCE), empty=[], kind=ComparisonKind.SET, write=_UPDATE_SOURCE, evidence=TERRAFORM
        ),
        "SecondarySources.*.Auth": _SOURCE_AUTH,
        "ServiceRole": Prop(empty="", write=_SETTINGS, unset=ABSENT),
        "Source": Prop(_SOURCE, empty={}, write=_UPDATE_SOURCE, unset=ABSENT),
        "Source.Auth": _SOURCE_AUTH,
        "SourceVersion": Prop(empty="", write=_UPDATE_SOURCE),
        "Tags": Prop(tag_list, empty=[], write=_SETTINGS, serialize=capitalize_keys()),
        "TimeoutInMinutes": Prop(
            write=_SETTINGS,
            unset=60,
            initial_value=partial(_get_initial_timeout, 60),
            evidence=TEMPLATE_REFERENCE,
        ),
        "Triggers": Prop(
            _convert_triggers,
            response_path="webhook",
            default={"Webhook": False},
            write=_UPDATE_WEBHOOK,
            warn=RevertWarning("source changes no longer trigger builds", _removes_webhook),
            refuse=RevertWarning(
                "the scope of a webhook can only be set at creation", _changes_webhook_scope
            ),
            evidence=UNDOCUMENTED,
        ),
        "Triggers.BuildType": Prop(default="BUILD", evidence="CreateWebhook reference"),
        "Visibility": Prop(
            response_path="projectVisibility",
            default="PRIVATE",
            write=_UPDATE_VISIBILITY,
            request_path="projectVisibility",
            warn=RevertWarning(
                "all builds and their logs become public, including earlier ones", becomes("PUBLIC_READ")
            ),
            evidence="Terraform's aws_codebuild_project: project_visibility",
        ),
        "VpcConfig": Prop(
            _convert_vpc, empty={}, dependent_actions=VPC_LOOKUPS, write=_SETTINGS, serialize=_VPC
        ),
    },
    # An image runs on one architecture and operating system, which the environment's type selects.
    reverted_together=(("Environment.Image", "Environment.Type"),),
    dependencies=(
        only_with("Cache.Type", "S3", paths=("Cache.Location",), evidence="ProjectCache reference"),
        required_by("Cache.Type", "S3", path="Cache.Location", evidence="ProjectCache reference"),
        only_with("Cache.Type", "LOCAL", paths=("Cache.Modes",), evidence="ProjectCache reference"),
        required_by("Cache.Type", "LOCAL", path="Cache.Modes", evidence="ProjectCache reference"),
    ),
    writes=(_UPDATE_SOURCE, _UPDATE_ENVIRONMENT, _SETTINGS, _UPDATE_VISIBILITY, _UPDATE_WEBHOOK),
)
