"""Pydantic models of the deployment's TOML configuration file."""

from __future__ import annotations

from collections import Counter
from pathlib import Path
from typing import Annotated, Any, Literal

from pydantic import BaseModel, Field, ValidationInfo, field_validator, model_validator

from driftwarden.core.errors import ConfigurationError
from driftwarden.core.settings import TABLE_CONFIG, RoleArn, Source
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.core.toml_file import read_toml
from driftwarden.fleet.deployment import has_own_name
from driftwarden.fleet.sources import DEPLOYMENT_ONLY_KEYS, FleetDefinition
from infra.config.cron import MAX_WINDOW_MINUTES
from infra.config.fields import (
    BucketName,
    CallerPattern,
    DeploymentName,
    EventBus,
    ExternalId,
    FleetName,
    GroupName,
    HttpsUrl,
    KeyArn,
    OwnerName,
    PolicyArn,
    Prefix,
    Region,
    ScheduleExpression,
    ServiceName,
    StackName,
    Subscriber,
    TagKey,
    TagValue,
    TimeSpan,
    TimeZone,
    TypeName,
    WriteAction,
)
from infra.config.grants import ReadGrants
from infra.config.reminders import Reminders
from infra.config.state_file import read_state_file
from infra.config.validators import SECONDS_PER_UNIT

REVERT_SETTINGS = ("revert_role_arn", "extra_write_actions", "pass_roles", "pass_roles_to")
SCANNER_ROLE_SETTINGS = ("state_kms_key_arn", "resource_types", "state_file")
"""Settings of the scanner's execution role. They have no effect with `role_arn`."""


class _ConfigTable(BaseModel):
    model_config = TABLE_CONFIG


class DeploymentDefaults(_ConfigTable):
    """The `[defaults]` table: deployment-wide settings and defaults for watched stacks."""

    deployment: DeploymentName = "Driftwarden"
    """Prefix of the CloudFormation stack names. Must be unique per account."""
    scanner_stacks: int = Field(default=10, ge=1, le=500)
    """Number of CloudFormation stacks that hold the scanners. Changing it redistributes them."""
    state_bucket: BucketName | None = None
    """cdkd state bucket of the deployment's own account. Defaults to `cdkd-state-{account}`."""
    state_prefix: Prefix = "cdkd"
    """Key prefix of the state in the bucket."""
    state_kms_key_arn: KeyArn | None = None
    """Customer managed KMS key of the state bucket, if any."""
    schedule: ScheduleExpression = "rate(1 hour)"
    """EventBridge Scheduler expression for scans."""
    timezone: TimeZone = "UTC"
    """Time zone of `cron(...)` schedules."""
    undeclared: Literal["report", "drift", "ignore"] = "drift"
    """How to treat values that were added outside the template."""
    alert_subscriptions: list[Subscriber] = []
    """Email addresses, HTTPS endpoints or SQS queue ARNs that receive alerts."""
    alert_owners: dict[OwnerName, list[Subscriber]] = {}
    """Subscribers by owner. An owner's alerts go to a separate topic instead of the shared one."""
    alarm_subscriptions: list[Subscriber] = []
    """Subscribers to the alarms about Driftwarden itself. Defaults to `alert_subscriptions`."""
    heartbeat_url: HttpsUrl | None = None
    """URL of a dead man's switch. It receives a GET request after each completed scheduled scan."""
    owner_tag: TagKey | None = None
    """Tag that names a stack's owner. Takes precedence over `owner` and `owners`."""
    report_retention_days: int = Field(default=400, ge=1, le=3650)
    """Days until a stored report expires. The latest report of each stack is always kept."""
    object_lock: Literal["governance", "compliance"] | None = None
    """S3 Object Lock mode of the reports bucket, applied for the retention period."""
    log_retention_days: Literal[1, 7, 14, 30, 90, 180, 365, 731] = 90
    """Retention of the CloudWatch log groups."""
    flexible_window_minutes: int | None = Field(default=None, ge=0, le=MAX_WINDOW_MINUTES)
    """Longest delay of a scheduled scan. If unset, scans are spread over their interval to save API quota."""
    metrics: Literal["stack", "deployment", "none"] = "none"
    """Publish nine custom CloudWatch metrics (2.70 USD a month) per stack, or per account and region."""
    alarms: Literal["stack", "deployment"] = "stack"
    """Create two alarms per stack, or one set for the deployment."""
    reserved_concurrency: int | None = Field(default=None, ge=1)
    """Reserved Lambda concurrency per scanner. None is reserved by default."""
    batch_window_seconds: int = Field(default=60, ge=1, le=300)
    """Batching window for change events, for stacks with `watch_events`."""
    deployers: list[CallerPattern] = []
    """ARN patterns of deployment sessions. Their writes during a deployment trigger no scan."""
    tags: dict[TagKey, TagValue] = {}
    """Tags for all resources, in addition to `application = driftwarden`."""
    external_id: ExternalId = "driftwarden"
    """External id used to assume roles in other accounts."""
    permissions_boundary: PolicyArn | None = None
    """Managed policy used as the permissions boundary of every role in the deployment."""
    reminders: Reminders = {}
    """Time between reminders for `critical` (4h), `high` (24h), `medium` (7d), `low` (7d) or `all`."""
    approval_timeout: TimeSpan = "24h"
    """How long a requested revert waits for a decision."""
    four_eyes: bool = True
    """Require CloudTrail to show that requester and approver are different people.

    If disabled, anyone who can start both state machines can approve their own request.
    """
    approvers: list[CallerPattern] = []
    """ARN patterns of allowed approvers. If empty, IAM permissions alone decide."""
    approvals: int = Field(default=1, ge=1, le=10)
    """Number of people who must approve the same selection."""
    approver_groups: dict[GroupName, Annotated[list[CallerPattern], Field(min_length=1)]] = {}
    """ARN patterns by group name. At least one member of each group must approve."""
    personal_identities: list[CallerPattern] = []
    """ARN patterns of roles and users that are each the only identity of one person or program.

    Session names identify a person only for IAM Identity Center roles; otherwise the caller chooses them.
    """
    approval_subscriptions: list[Subscriber] = []
    """Subscribers to approval requests. Defaults to `alert_subscriptions`."""
    outcome_subscriptions: list[Subscriber] = []
    """Additional subscribers, typically requesters, to lock-wait and outcome notifications."""

    @model_validator(mode="after")
    def _validate_approver_settings(self) -> DeploymentDefaults:
        settings = {
            "approvers": bool(self.approvers),
            "approvals": self.approvals > 1,
            "approver_groups": bool(self.approver_groups),
            "personal_identities": bool(self.personal_identities),
        }
        configured = [name for name, is_set in settings.items() if is_set]
        if configured and not self.four_eyes:
            raise ValueError(f"{', '.join(configured)}: not used with four_eyes = false; remove one")
        return self

    @property
    def resource_tags(self) -> dict[str, str]:
        """Tags applied to every resource of the deployment."""
        return {"application": "driftwarden", **self.tags}

    @property
    def approval_seconds(self) -> int:
        """The approval timeout in seconds."""
        return int(self.approval_timeout[:-1]) * SECONDS_PER_UNIT[self.approval_timeout[-1]]


class WatchedStack(ReadGrants, _ConfigTable):
    """A `[[stacks]]` table: one stack with a dedicated scanner function, role and schedule."""

    name: StackName
    """Stack name, as `driftwarden stacks` lists it."""
    region: Region
    """Region of the stack."""
    source: Source = SourceKind.CDKD
    """The tool that deploys the stack."""
    schedule: ScheduleExpression | None = None
    """Overrides the setting in `[defaults]`."""
    timezone: TimeZone | None = None
    """Overrides the setting in `[defaults]`."""
    state_bucket: BucketName | None = None
    """cdkd state bucket. With a role, the default is `cdkd-state-{account}` of the role's account."""
    state_prefix: Prefix | None = None
    """Overrides the setting in `[defaults]`."""
    state_kms_key_arn: KeyArn | None = None
    """Overrides the setting in `[defaults]`."""
    role_arn: RoleArn | None = None
    """Role to assume to read state and resources in another account."""
    undeclared: Literal["report", "drift", "ignore"] | None = None
    """Overrides the setting in `[defaults]`."""
    owner: OwnerName | None = None
    """Owner used to route alerts through `alert_owners`, unless the owner tag is set."""
    resource_types: list[TypeName] | None = Field(default=None, min_length=1)
    """Restrict the scanner's role to reading these types."""
    batch_reads: bool = True
    """Allow batch reads, such as listing all IAM roles of the account."""
    attribution: bool = False
    """Look up who made each change in CloudTrail event history."""
    watch_events: bool = False
    """Also scan a resource whenever CloudTrail reports a write to it."""
    security_hub: bool = False
    """Whether findings are imported into Security Hub CSPM, in the stack's own account and region."""
    event_bus: EventBus | None = None
    """Name or ARN of the event bus that receives new, changed and resolved findings."""
    chat: bool = False
    """Also publish alerts to the chat topic."""
    revert: bool = False
    """Allow revert requests for this stack."""
    revert_role_arn: RoleArn | None = None
    """Role to assume for reverts in another account. Required with `revert` and `role_arn`."""
    extra_write_actions: list[WriteAction] = []
    """Additional IAM actions for reverts, for Cloud Control handlers or `iam:PassRole`."""
    pass_roles: list[RoleArn] = []
    """Roles that reverts may pass, in addition to those in `state_file`. With neither, any role."""
    pass_roles_to: list[ServiceName] = []
    """Services that roles may be passed to. Defaults to those of the stack's resource types."""
    state_file: str | None = None
    """A copy of the stack's state record, relative to the configuration file, to derive the types from."""

    @field_validator("state_file")
    @classmethod
    def _validate_state_file(cls, value: str | None, info: ValidationInfo) -> str | None:
        if value is None:
            return None
        path = Path((info.context or {}).get("folder", "."), value)
        read_state_file(path)
        return str(path)

    @model_validator(mode="after")
    def _validate_type_source(self) -> WatchedStack:
        if self.resource_types is not None and self.state_file is not None:
            raise ValueError("give resource_types or state_file, not both")
        if self.state_file and self.source != SourceKind.CDKD:
            raise ValueError("state_file: only cdkd stacks have one; use resource_types")
        return self

    @model_validator(mode="after")
    def _validate_revert_settings(self) -> WatchedStack:
        if self.revert and self.role_arn and not self.revert_role_arn:
            raise ValueError("revert: needs revert_role_arn with role_arn; the reader role cannot write")
        unused = [name for name in REVERT_SETTINGS if getattr(self, name)]
        if unused and not self.revert:
            raise ValueError(f"{', '.join(unused)}: not used without revert = true")
        if self.revert_role_arn and not self.role_arn:
            raise ValueError("revert_role_arn: not used without role_arn")
        pass_role_settings = [name for name in ("pass_roles", "pass_roles_to") if getattr(self, name)]
        if pass_role_settings and "iam:PassRole" not in self.extra_write_actions:
            raise ValueError(
                f"{', '.join(pass_role_settings)}: not used without iam:PassRole in extra_write_actions"
            )
        return self

    @model_validator(mode="after")
    def _validate_role_settings(self) -> WatchedStack:
        configured = [name for name in SCANNER_ROLE_SETTINGS if getattr(self, name)]
        configured += [] if self.batch_reads else ["batch_reads"]
        self.require_template_roles([self.role_arn] if self.role_arn else [])
        if self.role_arn and configured:
            raise ValueError(
                f"{', '.join(configured)}: not used with role_arn; grant it to that role in its account"
            )
        return self

    def is_nested_in(self, ancestor: WatchedStack) -> bool:
        """Return whether this stack is a descendant of `ancestor`."""
        return self.ref.is_nested_in(ancestor.ref) and self.identity[0] == ancestor.identity[0]

    @property
    def ref(self) -> StackRef:
        return StackRef(self.name, self.region, self.source)

    @property
    def identity(self) -> tuple[str, str, str]:
        """Unique (account, region, qualified name). The account is empty for the deployment's own."""
        return self.role_arn.split(":")[4] if self.role_arn else "", self.region, self.ref.qualified_name

    @property
    def passes_any_role(self) -> bool:
        """Whether reverts have `iam:PassRole` without a list of roles."""
        known = self.pass_roles or (self.state_file and read_state_file(Path(self.state_file)).roles)
        return "iam:PassRole" in self.extra_write_actions and not known


class ScheduledFleet(ReadGrants, FleetDefinition):
    """A `[[fleets]]` table: stacks discovered on every run and scanned by a shared function."""

    name: FleetName
    """Unique name, used in reports and in the name of the state machine."""
    role_arns: list[RoleArn] = Field(default=[])
    """Reader roles in other accounts. If empty, the deployment's own account is scanned."""
    state_bucket: BucketName | None = None
    """cdkd state bucket. With a role, the default is `cdkd-state-{account}` of the role's account."""
    schedule: ScheduleExpression | None = None
    """Overrides the setting in `[defaults]`."""
    timezone: TimeZone | None = None
    """Overrides the setting in `[defaults]`."""
    event_bus: EventBus | None = None
    """Name or ARN of the event bus that receives new, changed and resolved findings."""

    @model_validator(mode="after")
    def _validate_supported_settings(self) -> ScheduledFleet:
        self.require_template_roles(self.role_arns)
        if self.profile:
            raise ValueError("profile: only the command line has profiles; remove it")
        if self.digest and self.chat:
            raise ValueError("chat: needs per-stack alerts, which digest = true disables")
        return self

    @property
    def discovery_settings(self) -> dict[str, Any]:
        """The non-default settings that stack discovery needs, as JSON values."""
        return self.model_dump(mode="json", exclude_defaults=True, exclude={*DEPLOYMENT_ONLY_KEYS})


class DeploymentConfig(_ConfigTable):
    """The defaults, watched stacks and fleets of a deployment."""

    defaults: DeploymentDefaults = DeploymentDefaults()
    stacks: list[WatchedStack] = []
    fleets: list[ScheduledFleet] = []

    @model_validator(mode="after")
    def _validate_unique_fleets(self) -> DeploymentConfig:
        for name, count in Counter(fleet.name for fleet in self.fleets).items():
            if count > 1:
                raise ValueError(f"fleets: {name} is used {count} times; fleet names must be unique")
        return self

    @model_validator(mode="after")
    def _validate_unique_stacks(self) -> DeploymentConfig:
        for (account, region, name), count in Counter(stack.identity for stack in self.stacks).items():
            if count > 1:
                location = f"{region} of account {account}" if account else region
                raise ValueError(f"stack {name} in {location} is listed twice")
        return self

    @model_validator(mode="after")
    def _validate_unique_revert_targets(self) -> DeploymentConfig:
        """Reject ambiguous targets: a revert request names a stack and region, but no account."""
        revertible = Counter(stack.identity[1:] for stack in self.stacks if stack.revert)
        for (region, name), count in revertible.items():
            if count > 1:
                raise ValueError(
                    f"revert: stack {name} in {region} allows it in several accounts; "
                    "use a separate deployment for one of them"
                )
        for stack in self.stacks:
            if stack.revert and has_own_name(stack.ref, self.defaults.deployment):
                raise ValueError(
                    f"revert: stack {stack.name} is part of Driftwarden, which never reverts itself"
                )
            if not stack.revert and any(p.revert and stack.is_nested_in(p) for p in self.stacks):
                raise ValueError(
                    f"revert: stack {stack.name} is nested in a stack that allows it; set revert = true"
                )
        return self

    @model_validator(mode="after")
    def _validate_deployers(self) -> DeploymentConfig:
        if self.defaults.deployers and not self.event_watched_stacks:
            raise ValueError("deployers: not used unless a stack has watch_events = true")
        return self

    @property
    def has_member_accounts(self) -> bool:
        """Whether any stack or fleet is in another account."""
        return any(stack.role_arn for stack in self.stacks) or any(fleet.role_arns for fleet in self.fleets)

    @property
    def uses_chat(self) -> bool:
        """Whether alerts go to chat channels."""
        return any(stack.chat for stack in self.stacks) or any(fleet.chat for fleet in self.fleets)

    @property
    def event_watched_stacks(self) -> list[WatchedStack]:
        """The stacks with `watch_events` enabled."""
        return [stack for stack in self.stacks if stack.watch_events]


class _ConfigFile(DeploymentConfig):
    """The whole configuration file."""

    @model_validator(mode="after")
    def _validate_not_empty(self) -> _ConfigFile:
        if not self.stacks and not self.fleets:
            raise ValueError("stacks: add at least one [[stacks]] or [[fleets]] table")
        return self

    @model_validator(mode="after")
    def _validate_default_bucket(self) -> _ConfigFile:
        roles = [*(stack.role_arn for stack in self.stacks), *(fleet.role_arns for fleet in self.fleets)]
        if self.defaults.state_bucket and all(roles):
            raise ValueError("defaults.state_bucket: not used with a role; set it in each stack or fleet")
        return self


def load_config(path: Path) -> DeploymentConfig:
    """Read and validate a configuration file.

    Raises:
        ConfigurationError: The file is invalid. The message gives the file, line and key of each error.
    """
    if not path.exists():
        raise ConfigurationError(
            f"{path} does not exist. Run `driftwarden init`, or copy infra/watched-stacks.example.toml."
        )
    return read_toml(path, _ConfigFile, example="docs/configuration.md")
