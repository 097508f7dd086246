"""Looks up the parameters of the stack sets, which depend on the account that `make deploy` runs in."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from fnmatch import fnmatchcase
from typing import Final

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import ConfigurationError
from driftwarden.fleet.deployment import translate_aws_errors
from driftwarden.scan.attribution.events import get_event_region
from infra.config.layout import is_whole_organization, list_stack_set_targets
from infra.config.models import DeploymentConfig, ScheduledFleet

_GUIDE: Final = "See docs/fleet.md#set-up-the-stack-sets."


def resolve_parameters(clients: Clients, config: DeploymentConfig) -> dict[str, str]:
    """Return the parameter values of the stack that holds the stack sets.

    Raises:
        ConfigurationError: This account cannot deploy to the organization, or a request failed.
    """
    targets, values = list_stack_set_targets(config), {}
    if config.organization_id:
        values["CallAs"] = _check_organization(clients, config.organization_id)
    if any(map(is_whole_organization, (targets.readers, targets.reverters, targets.forwarders))):
        with translate_aws_errors("find the organization's root"):
            values["RootId"] = clients.retrying_client("organizations").list_roots()["Roots"][0]["Id"]
    if not targets.forwards_hub:
        return values
    with translate_aws_errors("list the enabled regions"):
        regions = clients.retrying_client("ec2").describe_regions()["Regions"]
    enabled = {region["RegionName"]: region.get("OptInStatus") == "opted-in" for region in regions}
    fleets = [fleet for fleet in config.fleets if fleet.watch_events]
    if targets.forwarders:
        members = (fleet for fleet in fleets if fleet.organization_id)
        values["MemberRegions"] = ",".join(_select_regions(members, enabled, clients.region))
    # A self-managed stack set needs another trust policy for each opt-in region.
    default = {name: False for name, is_opt_in in enabled.items() if not is_opt_in}
    own = _select_regions(
        (f for f in fleets if f.organization_id or not f.is_remote), default, clients.region
    )
    return values | {"HubRegions": ",".join(name for name in own if name != clients.region)}


def _check_organization(clients: Clients, organization_id: str) -> str:
    """Return the `CallAs` value of this account."""
    with translate_aws_errors("describe the organization"):
        organization = clients.retrying_client("organizations").describe_organization()["Organization"]
    if organization["Id"] != organization_id:
        raise ConfigurationError(
            f"organization_id: account {clients.account_id} belongs to {organization['Id']}, not to "
            f"{organization_id}. Check the setting and your credentials."
        )
    call_as = "SELF" if organization["MasterAccountId"] == clients.account_id else "DELEGATED_ADMIN"
    try:
        with translate_aws_errors("check the trusted access of StackSets"):
            access = clients.retrying_client("cloudformation").describe_organizations_access(CallAs=call_as)
    except ConfigurationError as error:
        raise ConfigurationError(
            f"{error} The account must be the management account or a delegated administrator. {_GUIDE}"
        ) from error
    if access["Status"] != "ENABLED":
        raise ConfigurationError(f"StackSets has no trusted access to {organization_id}. {_GUIDE}")
    return call_as


def _select_regions(
    fleets: Iterable[ScheduledFleet], enabled: Mapping[str, bool], hub_region: str
) -> list[str]:
    """Return the regions that forward events, starting with the one that has the events of IAM.

    A pattern selects no opt-in region, because a failure there stops the automatic deployment to a new
    account. `enabled` has the regions of this account, and whether each is opt-in.
    """
    patterns = {pattern for fleet in fleets for pattern in fleet.regions}
    selected = (
        name
        for name, is_opt_in in enabled.items()
        if name in patterns or (not is_opt_in and any(fnmatchcase(name, pattern) for pattern in patterns))
    )
    return list(dict.fromkeys([get_event_region("AWS::IAM::Role", hub_region), *sorted(selected)]))
