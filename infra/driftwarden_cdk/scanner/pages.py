"""The function that writes the status page and the history page, with its schedule and alarm."""

from functools import partial
from typing import Final

import aws_cdk as cdk
from aws_cdk import aws_iam as iam
from aws_cdk import aws_lambda as lambda_
from aws_cdk import aws_scheduler_targets as targets
from constructs import Construct

from driftwarden.core.arns import parse_arn
from driftwarden.core.deployment_outputs import PAGES_OUTPUT
from driftwarden.core.formatting.names import join_names
from driftwarden.core.stacks import SOURCE_NAMES
from driftwarden.storage.keys import (
    EVENT_CACHE_KEY,
    EVENTS,
    FLEETS,
    HISTORIES,
    HISTORY_PAGE_KEY,
    MONTHS,
    MONTHS_STATE_KEY,
    REPORTS,
    START_PAGE_KEY,
    STATUS_PAGE_KEY,
    build_stack_path,
)

from ..assets.settings_layer import add_settings
from ..config.common import CommonSettings
from ..config.models import DeploymentConfig
from ..config.tables import ScheduledFleet
from ..iam.nag import XRAY_JUSTIFICATION, suppress_all_resources, suppress_wildcard_arns
from ..iam.scanner import get_stack_id
from ..shared.context import FunctionResources
from ..shared.function import HandlerFunction
from .monitoring import MISSING, create_alarm
from .schedule import compute_scan_interval, create_schedule, create_scheduler_role

_SCHEDULE: Final = "rate(5 minutes)"
"""A rate schedule is due as soon as it exists (EventBridge Scheduler User Guide, "Schedule types")."""
_MAX_ACCOUNTS: Final = 20


class ScheduledPages(Construct):
    """Writes the pages. As a function of its own, it can neither delay the digest nor affect its alarms."""

    def __init__(
        self, scope: Construct, construct_id: str, *, config: DeploymentConfig, shared: FunctionResources
    ) -> None:
        super().__init__(scope, construct_id)
        self._shared = shared
        handler = HandlerFunction(
            self,
            "Writer",
            module="write_pages",
            description="writes the status page and the history page",
            shared=shared,
            statements=[],
            environment={},
            key_services=("s3",),
            memory_size=shared.memory.fleet_wide,
            # With a minute each for the window and the queue, a run ends before the next one starts.
            timeout_minutes=3,
        )
        settings = {
            "stacks": [build_stack_path(get_stack_id(watched)) for watched in config.stacks],
            "fleets": [fleet.name for fleet in config.fleets],
            "intervalMinutes": {fleet.name: compute_scan_interval(fleet) for fleet in config.fleets},
            "filters": {fleet.name: describe_filters(fleet) for fleet in config.fleets},
            "retentionDays": config.defaults.report_retention_days,
        }
        add_settings(handler.function, "PAGE_SETTINGS", settings)
        self._grant_access(handler.role, has_fleets=bool(config.fleets))
        self._create_schedule(handler.function)
        # Each period has at least one run, so the alarm stays on for as long as the runs fail. Lambda
        # reports 0 errors for a successful run (recorded in turbot/steampipe-plugin-aws, pull request 625),
        # so the data stops only if the runs do.
        create_alarm(
            self,
            "Failed",
            metric=handler.function.metric_errors(period=cdk.Duration.minutes(15), statistic="Sum"),
            description="The status page, the history page or a month's CSV files keep failing, or are no "
            "longer written. See the function's log, and run `driftwarden doctor`.",
            topic=shared.alarms,
            periods=8,
            missing=MISSING,
        )
        cdk.CfnOutput(
            self,
            PAGES_OUTPUT,
            key=PAGES_OUTPUT,
            value=handler.function.function_arn,
            description="Lambda function that writes the status page and the history page.",
        )

    def _grant_access(self, role: iam.Role, *, has_fleets: bool) -> None:
        reports = self._shared.reports
        patterns = [f"{HISTORIES}*", f"{EVENTS}*", f"{REPORTS}*"]
        months = f"{MONTHS}*"
        prefixes = [*patterns, months]
        if has_fleets:
            prefixes.append(FLEETS)
            patterns.append(f"{FLEETS}*/latest.json")
        role.add_to_policy(
            iam.PolicyStatement(
                actions=["s3:ListBucket"],
                resources=[reports.bucket_arn],
                conditions={"StringLike": {"s3:prefix": prefixes}},
            )
        )
        rewritten = [START_PAGE_KEY, EVENT_CACHE_KEY, MONTHS_STATE_KEY]
        for action, keys in (
            ("s3:GetObject", [*patterns, *rewritten]),
            ("s3:PutObject", [*rewritten, STATUS_PAGE_KEY, HISTORY_PAGE_KEY, months]),
        ):
            arns = [reports.arn_for_objects(key) for key in keys]
            role.add_to_policy(iam.PolicyStatement(actions=[action], resources=arns))
        reason = "The pages cover all stacks. Each pattern covers one document type."
        suppress_wildcard_arns(role, reason, *map(reports.arn_for_objects, [*patterns, months]))
        suppress_all_resources(role, XRAY_JUSTIFICATION)

    def _create_schedule(self, function: lambda_.Function) -> None:
        # The next run replaces a failed one, so that needs neither a retry nor a dead letter.
        function.configure_async_invoke(retry_attempts=0, max_event_age=cdk.Duration.minutes(1))
        role = create_scheduler_role(self, "Starter", "starts the page function", self._shared)
        role.add_to_policy(
            iam.PolicyStatement(actions=["lambda:InvokeFunction"], resources=[function.function_arn])
        )
        create_schedule(
            self,
            "Schedule",
            description="Writes the status page and the history page",
            settings=CommonSettings(schedule=_SCHEDULE),
            shared=self._shared,
            create_target=partial(targets.LambdaInvoke, function),
            event={},
            role=role,
        )


def describe_filters(fleet: ScheduledFleet) -> str:
    """Return a text such as `the cdkd stacks named prod-* in eu-*, in account 111122223333`."""
    stacks = f"the {' and '.join(SOURCE_NAMES[kind] for kind in fleet.kinds)} stacks"
    if "*" not in fleet.include:
        stacks += f" named {' or '.join(fleet.include)}"
    regions = "all regions"
    if "*" not in fleet.regions:
        regions = join_names(fleet.regions)
    accounts = []
    if fleet.parents:
        accounts.append(f"the accounts of {join_names(fleet.parents)}")
    if ids := sorted({parse_arn(arn).account for arn in fleet.role_arns}):
        noun = "account" if len(ids) == 1 else "accounts"
        accounts.append(f"{noun} {join_names(ids, _MAX_ACCOUNTS)}")
    if not fleet.is_remote:
        accounts.append(f"account {cdk.Aws.ACCOUNT_ID}")
    return f"{stacks} in {regions}, in {' and '.join(accounts)}"
