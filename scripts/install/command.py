"""The command line of `make install`: parameters, confirmation and the next step."""

from __future__ import annotations

from contextlib import suppress

import click

from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import format_aws_error
from driftwarden.core.advice import DEFAULT_DEPLOYMENT, format_cli_command
from driftwarden.core.deployment_outputs import TEMPLATE_PARAMETERS
from driftwarden.core.errors import DeploymentNotFound, DriftwardenError, UsageError
from driftwarden.fleet.deployment.lookup import find_deployment
from driftwarden.fleet.deployment.region_search import RegionCache
from driftwarden.reports.storage.s3 import AWS_ERRORS
from driftwarden.version import __version__
from scripts.install.installer import EMAIL_PARAMETER, InstallPlan, plan_install
from scripts.install.package import build_package, select_code_bucket
from scripts.install.stacks import Stack, StackFailed


@click.command()
@click.option("--email", help="The address that receives alerts. Required the first time.")
@click.option("--parameters", default="", help="Parameters, such as 'AllowReverts=yes Regions=eu-*'.")
@click.option("--stack-name", default=DEFAULT_DEPLOYMENT, show_default=True, help="Name of the deployment.")
@click.option("--target", type=click.Choice(["lambda", "local"]), default="lambda", hidden=True)
@click.option("-y", "--yes", is_flag=True, help="Skip the confirmation.")
def install(email: str | None, parameters: str, stack_name: str, target: str, yes: bool) -> None:
    """Install or upgrade Driftwarden in the account of AWS_PROFILE and AWS_REGION."""
    try:
        changes = _parse_parameters(parameters)
        if email:
            changes[EMAIL_PARAMETER] = email
        _install(Stack(Clients(), stack_name, click.echo), changes, target, is_confirmed=yes)
    except StackFailed as error:
        raise click.ClickException(f"{error}\nFix the cause, then run this command again.") from error
    except DriftwardenError as error:
        raise click.ClickException(str(error)) from error
    except AWS_ERRORS as error:
        operation = getattr(error, "operation_name", "A request to AWS")
        raise click.ClickException(
            f"{operation} failed ({format_aws_error(error)}). Fix the cause, then run this command again."
        ) from error
    except KeyboardInterrupt:
        raise click.ClickException("Interrupted. CloudFormation finishes what it has started.") from None


def _install(stack: Stack, changes: dict[str, str], target: str, *, is_confirmed: bool) -> None:
    clients = stack.clients
    click.echo(f"Account {clients.account_id}, region {clients.region}, as {clients.caller_arn}")
    plan = plan_install(stack, changes)
    if not plan.is_update:
        _refuse_second_deployment(stack)
    if EMAIL_PARAMETER not in {*plan.previous, *changes}:
        raise UsageError("Name the address that receives the alerts: make install EMAIL=you@example.com")

    bucket = select_code_bucket(clients)
    click.echo(_describe_plan(plan, bucket))
    if not is_confirmed:
        click.confirm(f"Continue in account {clients.account_id}, region {clients.region}?", abort=True)

    click.echo("Building the template, which takes a minute or two ...")
    has_changed = plan.apply(build_package(target), bucket)
    # The command would otherwise remember that the search above found no deployment.
    RegionCache(clients.account_id, stack.name).store(clients.region)
    if has_changed:
        click.echo(_describe_next_step(plan))
    else:
        click.echo(f"\n{stack.name} is already up to date.")


def _parse_parameters(text: str) -> dict[str, str]:
    names = sorted(TEMPLATE_PARAMETERS.values())
    values = {}
    for item in text.split():
        name, separator, value = item.partition("=")
        if not separator or name not in names:
            raise UsageError(
                f"PARAMETERS: {item} is not NAME=VALUE with one of these names: {', '.join(names)}. "
                "Write lists without spaces."
            )
        values[name] = value
    return values


def _refuse_second_deployment(stack: Stack) -> None:
    """An upgrade with the wrong AWS_REGION would otherwise double every scan and alert."""
    with suppress(DeploymentNotFound):
        found = find_deployment(stack.clients, stack.name)
        region = found.clients.region
        if found.main.has_buckets and region != stack.clients.region:
            raise UsageError(
                f"{stack.name} is already installed in {region}, and one deployment scans all regions. "
                f"To upgrade it, set AWS_REGION={region}."
            )


def _describe_plan(plan: InstallPlan, bucket: str) -> str:
    name = plan.stack.name
    if plan.is_update:
        lines = [f"This updates the stack {name} to the code in this clone, version {__version__}."]
    else:
        lines = []
        if plan.stack_exists:
            lines.append(f"This deletes the stack {name}, whose creation failed.")
        lines += [
            f"This creates the stack {name}, version {__version__}. Its IAM roles can read your resources.",
            "For 40 stacks, it costs an estimated 11 to 16 USD a month. See docs/guides/install.md#cost.",
        ]
    lines.append(f"Its code is uploaded to the bucket {bucket}.")

    for key, value in plan.changes.items():
        before = ""
        if key in plan.previous and plan.previous[key] != value:
            before = f"{plan.previous[key] or '(empty)'} -> "
        lines.append(f"  {key}: {before}{value or '(empty)'}")
    if plan.previous and plan.changes:
        lines.append("The other parameters keep their values.")
    elif plan.previous:
        lines.append("All parameters keep their values.")
    return "\n".join(lines)


def _describe_next_step(plan: InstallPlan) -> str:
    name = plan.stack.name
    email = {**plan.previous, **plan.changes}[EMAIL_PARAMETER]
    if not plan.is_update:
        return (
            f"\n{name} is installed. Confirm the subscription emails that AWS sends to {email}.\n"
            f"Then run the first scan: .venv/bin/{format_cli_command(name, 'scan')}"
        )
    return (
        f"\n{name} is updated. If AWS sends a new subscription email to {email}, confirm it.\n"
        f"Then check the deployment: .venv/bin/{format_cli_command(name, 'doctor')}"
    )
