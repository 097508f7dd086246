"""`make deploy` and `make destroy`.

`cdk deploy` ignores stacks that the app no longer contains, and `cdk destroy` stops at termination
protection. Both commands therefore look up the deployed stacks in CloudFormation.
"""

from __future__ import annotations

import os
import re
import subprocess
import sys
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

import click
from botocore.exceptions import WaiterError

from driftwarden.aws.clients import Clients
from driftwarden.core.advice import DEFAULT_DEPLOYMENT
from driftwarden.core.errors import ConfigurationError, DeploymentNotFound, DriftwardenError
from driftwarden.fleet.deployment.lookup import (
    MEMBER_STACK,
    Deployment,
    describe_deployment,
    stop_running_executions,
    translate_aws_errors,
)

from .config.layout import is_whole_organization, list_dependent_stacks, list_stack_set_targets
from .config.models import DeploymentConfig, load_config
from .config.review import reject_placeholders
from .migration import copy_retained_data, load_retained_data

_INFRA_DIR: Final = Path(__file__).parent
_PREVIEW_ARGUMENTS: Final = ("--no-execute", "--execute=false", "prepare-change-set")
_NO_DIFFERENCES: Final = re.compile(r"Number of stacks with differences: 0$", re.MULTILINE)
_FAILED_CREATIONS: Final = ("ROLLBACK_COMPLETE", "ROLLBACK_FAILED")
_WAITER_CONFIG: Final = {"Delay": 3, "MaxAttempts": 1200}


@click.group()
def program() -> None:
    """Deploy or remove Driftwarden."""


@program.command(context_settings={"ignore_unknown_options": True})
@click.option("-c", "--context", multiple=True, help="CDK context: config=FILE, target=lambda|local.")
@click.option("--profile", help="AWS profile.")
@click.option("--region", help="AWS region.")
@click.option("-o", "--output", type=Path, default="cdk.out", help="Folder for the cloud assembly.")
@click.option("-y", "--yes", is_flag=True, help="Approve the permission changes without asking.")
@click.option("--require-approval", metavar="LEVEL", help="Leave the approval to the CDK, stack by stack.")
@click.option("--copy-from", type=Path, help="Saved description of a deleted deployment whose data to copy.")
@click.argument("cdk_arguments", nargs=-1, type=click.UNPROCESSED)
def deploy(
    context: Sequence[str],
    profile: str | None,
    region: str | None,
    output: Path,
    yes: bool,
    require_approval: str | None,
    copy_from: Path | None,
    cdk_arguments: Sequence[str],
) -> None:
    """Run `cdk deploy`, then delete the stacks that the configuration no longer needs."""
    values = _parse_context(context)
    config = load_config(_INFRA_DIR / values.get("config", "watched-stacks.toml"))
    is_local = values.get("target") == "local"
    _check_target(config, is_local=is_local)

    clients = Clients(profile=profile, region=region)
    name = config.defaults.deployment
    with suppress(DeploymentNotFound):
        describe_deployment(clients, name).refuse_template()
    retained = None
    if copy_from:
        retained = load_retained_data(clients, copy_from)

    profile_option = []
    if profile:
        profile_option = ["--profile", profile]
    common = [f"--context={key}={value}" for key, value in values.items()] + profile_option
    assembly = _INFRA_DIR / output

    if require_approval:
        options = [f"--output={assembly}", f"--require-approval={require_approval}"]
        if yes:
            options.append("--yes")
    else:
        changes = _diff_permissions(assembly, common, clients.region)
        review_permissions(changes, assembly / "permission-changes.txt", clients, ask=not (yes or is_local))
        # Deploy the assembly that was reviewed instead of synthesizing another.
        options = [f"--app={assembly}", "--require-approval=never"]
    options += _build_deploy_options(clients, config, cdk_arguments)
    options += [*common, *cdk_arguments]

    is_preview = any(argument.endswith(_PREVIEW_ARGUMENTS) for argument in cdk_arguments)
    if is_preview:
        _run_cdk(["deploy", "--all", *options], clients.region)
        return

    prepare_update(clients, config)
    if retained:
        # The schedules are in the other stacks, and start a scan as soon as they exist.
        _run_cdk(["deploy", name, *options], clients.region)
        click.echo("Copying the data of the previous deployment ...")
        click.echo(copy_retained_data(retained, describe_deployment(clients, name)))
    _run_cdk(["deploy", "--all", *options], clients.region)

    deployment = describe_deployment(clients, name)
    delete_unused_stacks(deployment, config)
    _print_next_steps(deployment, config, assembly, profile_option)


def _parse_context(entries: Sequence[str]) -> dict[str, str]:
    values = {}
    for entry in entries:
        key, _, value = entry.partition("=")
        values[key] = value
    return values


def _check_target(config: DeploymentConfig, *, is_local: bool) -> None:
    """Raise ConfigurationError if example values or the emulator's build would be deployed to AWS."""
    if not is_local:
        reject_placeholders(config)
    elif not os.environ.get("AWS_ENDPOINT_URL"):
        raise ConfigurationError("target=local works only on the emulator. Start it with `make emulator`.")


def _diff_permissions(assembly: Path, options: Sequence[str], region: str) -> str:
    """Synthesize into `assembly`, and return the output of `cdk diff --security-only`."""
    click.echo("Building the templates and comparing their permissions with the deployed ones ...")
    # With --ci, the differences go to stdout, and errors still go to stderr.
    diff = ["diff", "--security-only", "--method=template", "--no-fail", "--ci", "--no-color"]
    return _run_cdk([*diff, f"--output={assembly}", *options], region, capture=True)


def _build_deploy_options(
    clients: Clients, config: DeploymentConfig, cdk_arguments: Sequence[str]
) -> list[str]:
    """Return the options of `cdk deploy` that depend on the account and the terminal."""
    options = []
    if any(fleet.revert_units for fleet in config.fleets):
        hub_reverts = "no"
        if needs_revert_role(clients, config):
            hub_reverts = "yes"
        options.append(f"--parameters={config.defaults.deployment}:HubReverts={hub_reverts}")

    has_progress_bar = not os.environ.get("CI") and sys.stderr.isatty()
    if not has_progress_bar and "--progress" not in " ".join(cdk_arguments):
        # Otherwise the CDK prints every stack event.
        options.append("--progress=errors-only")
    return options


def _print_next_steps(
    deployment: Deployment, config: DeploymentConfig, assembly: Path, profile_option: Sequence[str]
) -> None:
    if config.organization_id:
        click.echo(
            f"\nAn administrator must deploy the template in {assembly}/assembly-organization in the "
            "management account, and again whenever it changes. "
            "See docs/guides/several-accounts.md#set-up-the-organization."
        )
    prefix = f"AWS_REGION={deployment.clients.region} .venv/bin/"
    click.echo(f"\nDeployed. To run the scanners now and see the result:\n\n  {prefix}", nl=False)
    click.echo(deployment.format_command("scan", *profile_option))


def needs_revert_role(clients: Clients, config: DeploymentConfig) -> bool:
    """Return whether this account is below both `units` and `revert_units`.

    A member account cannot look up its units, but it has the stacks of the stack sets that cover it.
    """
    with translate_aws_errors("describe the CloudFormation stacks"):
        pages = clients.get_paginator("cloudformation", "describe_stacks").paginate()
        names = list(pages.search("Stacks[].StackName"))
    targets = list_stack_set_targets(config)
    for role, parents in (("reader", targets.readers), ("reverter", targets.reverters)):
        has_stack = any(name.startswith(f"StackSet-{MEMBER_STACK}-{role}-") for name in names)
        if not has_stack and not is_whole_organization(parents):
            return False
    return True


def review_permissions(changes: str, path: Path, clients: Clients, *, ask: bool) -> None:
    """Save the output of `cdk diff --security-only`, summarize it, and ask once for all stacks.

    Raises:
        click.Abort: The user declined, or there is no input.
    """
    path.write_text(changes, encoding="utf-8")
    if _NO_DIFFERENCES.search(changes):
        click.echo("This deploy adds no permissions.")
        return

    click.echo(f"This deploy adds permissions in {clients.region} of account {clients.account_id}:")
    for section in changes.split("\nStack ")[1:]:
        added = section.count("\n│ + │")
        removed = section.count("\n│ - │")
        click.echo(f"  {section.split()[0]}: {added} IAM statements added, {removed} removed")
    click.echo(f"All changes are in {path}")

    while ask:
        answer = click.prompt("Deploy them", type=click.Choice(["yes", "no", "show"], case_sensitive=False))
        if answer == "no":
            raise click.Abort
        if answer == "yes":
            return
        click.echo_via_pager(changes)


def _run_cdk(arguments: Sequence[str], region: str, *, capture: bool = False) -> str:
    """Run the CDK CLI and exit if it fails. With `capture`, return its standard output."""
    stdout = None
    if capture:
        stdout = subprocess.PIPE
    result = subprocess.run(  # noqa: S603
        [_INFRA_DIR.parent / ".tools" / "cdk", *arguments],
        cwd=_INFRA_DIR,
        # The CDK must deploy to the region in which unused stacks are deleted afterwards.
        env={**os.environ, "AWS_REGION": region, "AWS_DEFAULT_REGION": region},
        stdout=stdout,
        encoding="utf-8",
        check=False,
    )
    if result.returncode:
        click.echo(result.stdout or "", nl=False)
        sys.exit(result.returncode)
    return result.stdout or ""


def prepare_update(clients: Clients, config: DeploymentConfig) -> None:
    """Remove what would make `cdk deploy` fail or hang."""
    try:
        deployment = describe_deployment(clients, config.defaults.deployment)
    except ConfigurationError:
        return  # This is the first deployment, or the CDK reports the same error.
    if not deployment.main.is_standalone:
        return
    if not config.allows_reverts:
        stop_executions(clients, deployment.main.name)
    # The CDK deletes these to create them again, but leaves their termination protection on.
    delete_stacks(clients, [stack.name for stack in deployment.stacks if stack.status in _FAILED_CREATIONS])


def delete_unused_stacks(deployment: Deployment, config: DeploymentConfig) -> None:
    """Delete the dependent stacks that `config` no longer produces. They contain no reports."""
    needed = list_dependent_stacks(config)
    unused = [stack.name for stack in deployment.dependents if stack.name not in needed]
    delete_stacks(deployment.clients, unused)


@program.command()
@click.option("--config", type=Path, default=_INFRA_DIR / "watched-stacks.toml", help="Configuration file.")
@click.option("--deployment", "name", help="Name of the deployment, instead of the configured one.")
@click.option("--profile", help="AWS profile.")
@click.option("--region", help="AWS region.")
@click.option("-y", "--yes", is_flag=True, help="Skip the confirmation.")
def destroy(config: Path, name: str | None, profile: str | None, region: str | None, yes: bool) -> None:
    """Delete all stacks of a deployment. Reports and their KMS key are retained."""
    if not name and not config.exists():
        raise ConfigurationError(
            f"{config} does not exist. Nothing was deleted. Name the file that you deployed: "
            "make destroy CONFIG=FILE. If you no longer have it, name the deployment: "
            f"make destroy ARGS='--deployment {DEFAULT_DEPLOYMENT}'."
        )
    clients = Clients(profile=profile, region=region)
    deployment = describe_deployment(clients, name or load_config(config).defaults.deployment)
    if not deployment.main.is_standalone:
        raise ConfigurationError(
            f"{deployment.main.name} was not created by `make deploy`. Nothing was deleted."
        )

    resources = deployment.list_resources()
    buckets = resources["AWS::S3::Bucket"]
    keys = resources["AWS::KMS::Key"]
    names = [stack.name for stack in deployment.stacks]
    if not yes:
        location = f"{clients.region} of account {clients.account_id}"
        click.confirm(f"Delete {', '.join(names)} in {location}? Reports are retained.", abort=True)

    # The main stack is the last one. The others import its exports.
    delete_stacks(clients, names[:-1])
    delete_stacks(clients, names[-1:])
    click.echo(
        "Destroyed. Reports, accepted values, access logs and their key are retained until you delete them:"
    )
    for bucket in buckets:
        click.echo(f"  s3://{bucket}")
    for key in keys:
        click.echo(f"  KMS key {key}")


def delete_stacks(clients: Clients, names: Sequence[str]) -> None:
    """Stop the stacks' executions, turn off their termination protection, delete them and wait.

    Raises:
        DriftwardenError: A stack was not deleted.
    """
    client = clients.retrying_client("cloudformation")
    for name in names:
        click.echo(f"Deleting stack {name} ...")
        stop_executions(clients, name)
        with translate_aws_errors(f"delete stack {name}"):
            client.update_termination_protection(StackName=name, EnableTerminationProtection=False)
            client.delete_stack(StackName=name)
    for name in names:
        try:
            client.get_waiter("stack_delete_complete").wait(StackName=name, WaiterConfig=_WAITER_CONFIG)
        except WaiterError as error:
            raise DriftwardenError(
                f"Stack {name} was not deleted. Check its events in CloudFormation, then run this again."
            ) from error


def stop_executions(clients: Clients, stack: str) -> None:
    """Stop the running executions of a stack's state machines."""
    resources = clients.get_paginator("cloudformation", "list_stack_resources").paginate(StackName=stack)
    machines = "StackResourceSummaries[?ResourceType=='AWS::StepFunctions::StateMachine'].PhysicalResourceId"
    with translate_aws_errors(f"stop the executions of stack {stack}"):
        stop_running_executions(clients, filter(None, resources.search(machines)))


if __name__ == "__main__":
    try:
        program()
    except DriftwardenError as error:
        sys.exit("\n".join(error.lines))
