"""AWS CodeBuild."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.model import ABSENT, UNKNOWN
from driftwarden.resources.caution import Caution, becomes
from driftwarden.resources.comparing import Kind
from driftwarden.resources.contexts import Reading, Update
from driftwarden.resources.convert import back, capitalised, each, pick_camel, tag_list
from driftwarden.resources.sources import EXPERIENCE, RECORDED, TERRAFORM
from driftwarden.resources.spec import By, Call, Prop, ResourceType, Write
from driftwarden.resources.together import NAMES, Batch

_SOURCE: Final = pick_camel(
    "Type",
    "Location",
    "GitCloneDepth",
    "ReportBuildStatus",
    "InsecureSsl",
    "SourceIdentifier",
    BuildSpec="buildspec",
    GitSubmodulesConfig=("gitSubmodulesConfig", capitalised()),
    BuildStatusConfig=("buildStatusConfig", capitalised()),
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
    EnvironmentVariables=("environmentVariables", each(pick_camel("Name", "Type", "Value"))),
    Fleet=("fleet", capitalised()),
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
_USUAL_LOGS: Final = {"CloudWatchLogs": {"Status": "ENABLED"}, "S3Logs": {"Status": "DISABLED"}}


def _logs(project: Mapping[str, Any]) -> dict[str, Any]:
    stated: dict[str, Any] = _LOGS(project.get("logsConfig", {}))
    return {name: usual | stated.get(name, {}) for name, usual in _USUAL_LOGS.items()}


def _vpc(config: Mapping[str, Any]) -> dict[str, Any]:
    """Convert `vpcConfig`, which is empty for a project outside a VPC."""
    if not config.get("vpcId"):
        return {}
    stated: dict[str, Any] = _VPC(config)
    return {"Subnets": [], "SecurityGroupIds": []} | stated


def _environment(reading: Reading) -> dict[str, Any]:
    stated: dict[str, Any] = _ENVIRONMENT(reading.get("main.environment", {}))
    return {"EnvironmentVariables": []} | stated


_PULL_REQUESTS: Final = pick_camel("RequiresCommentApproval", "ApproverRoles")
_WEBHOOK: Final = pick_camel(
    "BuildType",
    FilterGroups=("filterGroups", each(each(pick_camel("Type", "Pattern", "ExcludeMatchedPattern")))),
    ScopeConfiguration=("scopeConfiguration", pick_camel("Name", "Domain", "Scope")),
    PullRequestBuildPolicy=("pullRequestBuildPolicy", _PULL_REQUESTS),
)


def _triggers(webhook: Mapping[str, Any]) -> dict[str, Any]:
    stated: dict[str, Any] = _WEBHOOK(webhook)
    return {"Webhook": True} | stated


def _live_tags(reading: Reading) -> Any:
    """Return the live tags to resend, because UpdateProject removes omitted tags."""
    return capitalised().write(tag_list(reading.get("main.tags", [])))


_STRUCTURES: Final = ("artifacts", "environment", "secondaryArtifacts", "secondarySources", "source")
_UNREAD: Final = ("auth", "bucketOwnerAccess", "hostKernel")
"""Fields of those structures that cdkd does not capture."""


def _unread_too(update: Update, request: dict[str, Any]) -> Mapping[str, Any]:
    """Resend uncaptured fields such as source credentials, because the update replaces whole structures."""
    declared = capitalised().write(update.reading.properties)
    replaced = {
        name: _whole(request[name], declared.get(name) or {}, update.get(f"main.{name}", {}))
        for name in _STRUCTURES
        if name in request
    }
    return request | replaced


def _whole(sent: Any, declared: Any, live: Any) -> Any:
    if isinstance(sent, list):
        ours, theirs = ({_identifier(one): one for one in side} for side in (declared, live))
        return [_whole(one, ours.get(_identifier(one), {}), theirs.get(_identifier(one), {})) for one in sent]
    kept = live if live.get("type") == sent.get("type") else {}
    return {name: side[name] for side in (kept, declared) for name in _UNREAD if name in side} | sent


def _identifier(one: Mapping[str, Any]) -> Any:
    return one.get("sourceIdentifier", one.get("artifactIdentifier"))


def _hook(update: Update) -> None:
    """Create, update or delete the webhook, which UpdateProject does not manage."""
    wanted, live = (bag.get("Triggers") or {} for bag in (update.desired, update.live))
    named = update.fill({"projectName": "{id}"})
    if not wanted.get("Webhook"):
        update.call("DeleteWebhook", named, done=("ResourceNotFoundException",))
        return
    request = back(_WEBHOOK, wanted)
    if not live.get("Webhook"):
        update.call("CreateWebhook", named | request)
        return
    request.pop("scopeConfiguration", None)
    update.call("UpdateWebhook", {**named, "buildType": "BUILD", "filterGroups": [], **request})


def _unhooked(desired: Any, live: Any) -> bool:
    return _is_hooked(live) and not _is_hooked(desired)


def _rescoped(desired: Any, live: Any) -> bool:
    both = _is_hooked(desired) and _is_hooked(live)
    return both and desired.get("ScopeConfiguration") != live.get("ScopeConfiguration")


def _is_hooked(triggers: Any) -> bool:
    return isinstance(triggers, Mapping) and bool(triggers.get("Webhook"))


_NAMED: Final = {"name": "{id}", "tags": _live_tags}
# Source and artifacts are sent together: a CODEPIPELINE source requires CODEPIPELINE artifacts.
_CODE = Write("UpdateProject", _NAMED, complete=_unread_too)
_MACHINE = Write("UpdateProject", _NAMED, complete=_unread_too)
_SETTINGS = Write("UpdateProject", _NAMED)
_AUDIENCE = Write("UpdateProjectVisibility", {"projectArn": "{main.arn}"}, style="whole")
_HOOK = By(_hook, ("CreateWebhook", "UpdateWebhook", "DeleteWebhook"))


PROJECT = ResourceType(
    name="AWS::CodeBuild::Project",
    service="codebuild",
    lowercase=True,
    calls=(Call("BatchGetProjects", {"names": ["{id}"]}, at="projects.0"),),
    batches=(Batch("BatchGetProjects", {"names": NAMES}, "projects", "name", most=100),),
    properties={
        "Artifacts": Prop(_ARTIFACTS, empty={}, write=_CODE, unset=ABSENT),
        "AutoRetryLimit": Prop(write=_SETTINGS, unset=0),
        "BadgeEnabled": Prop(at="badge.badgeEnabled", empty=False, write=_SETTINGS),
        "BuildBatchConfig": Prop(_BATCH, empty={}, write=_SETTINGS),
        "Cache": Prop(
            lambda cache: {"Type": "NO_CACHE"} | _CACHE(cache),
            empty={"Type": "NO_CACHE"},
            write=_SETTINGS,
            send=_CACHE,
        ),
        "ConcurrentBuildLimit": Prop(write=_SETTINGS, unset=-1),
        "Description": Prop(empty="", write=_SETTINGS),
        "EncryptionKey": Prop(
            empty="",
            filled=UNKNOWN,
            write=_SETTINGS,
            unset=ABSENT,
            warn="reading new build artifacts requires a different key",
            evidence=RECORDED,
        ),
        "Environment": Prop(read=_environment, write=_MACHINE, send=_ENVIRONMENT),
        "Environment.HostKernel": Prop(if_declared=True),
        "FileSystemLocations": Prop(
            each(pick_camel("Type", "Location", "MountPoint", "Identifier", "MountOptions")),
            empty=[],
            kind=Kind.SET,
            write=_SETTINGS,
            evidence=TERRAFORM,
        ),
        "LogsConfig": Prop(_logs, at="main", write=_SETTINGS, send=_LOGS, unset=_USUAL_LOGS),
        "Name": Prop(),
        "QueuedTimeoutInMinutes": Prop(write=_SETTINGS, unset=480),
        "ResourceAccessRole": Prop(empty="", write=_AUDIENCE, unset=ABSENT),
        "SecondaryArtifacts": Prop(
            each(_ARTIFACTS), empty=[], kind=Kind.SET, write=_CODE, evidence=TERRAFORM
        ),
        "SecondarySourceVersions": Prop(
            each(pick_camel("SourceIdentifier", "SourceVersion")),
            empty=[],
            kind=Kind.SET,
            write=_CODE,
            evidence=TERRAFORM,
        ),
        "SecondarySources": Prop(each(_SOURCE), empty=[], kind=Kind.SET, write=_CODE, evidence=TERRAFORM),
        "SecondarySources.*.Auth": Prop(
            unread="CodeBuild does not return source credentials", held=True, evidence=EXPERIENCE
        ),
        "ServiceRole": Prop(empty="", write=_SETTINGS, unset=ABSENT),
        "Source": Prop(_SOURCE, empty={}, write=_CODE, unset=ABSENT),
        "Source.Auth": Prop(
            unread="CodeBuild does not return source credentials", held=True, evidence=EXPERIENCE
        ),
        "SourceVersion": Prop(empty="", write=_CODE),
        "Tags": Prop(tag_list, empty=[], write=_SETTINGS, send=capitalised()),
        "TimeoutInMinutes": Prop(write=_SETTINGS, unset=60),
        "Triggers": Prop(
            _triggers,
            at="webhook",
            default={"Webhook": False},
            write=_HOOK,
            warn=Caution("source changes no longer trigger builds", _unhooked),
            refuse=Caution("the scope of a webhook can only be set at creation", _rescoped),
            evidence=EXPERIENCE,
        ),
        "Triggers.BuildType": Prop(default="BUILD", evidence="CreateWebhook reference"),
        "Visibility": Prop(
            at="projectVisibility",
            default="PRIVATE",
            write=_AUDIENCE,
            to="projectVisibility",
            warn=Caution(
                "all builds and their logs become public, including earlier ones", becomes("PUBLIC_READ")
            ),
            evidence="Terraform's aws_codebuild_project: project_visibility",
        ),
        "VpcConfig": Prop(_vpc, empty={}, write=_SETTINGS, send=_VPC),
    },
    writes=(_CODE, _MACHINE, _SETTINGS, _AUDIENCE, _HOOK),
)

TYPES = (PROJECT,)
