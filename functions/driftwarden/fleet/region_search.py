"""Searches the regions of an account for the main stack of a deployment."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from botocore.exceptions import ClientError

from driftwarden.aws.client_config import MAX_CONNECTIONS
from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import NO_REGION_ACCESS_CODES, format_aws_error, get_error_code
from driftwarden.aws.regions import list_enabled_regions
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.deployment_outputs import (
    CONTROL_OUTPUT,
    REPORTS_OUTPUT,
    TEMPLATE_PARAMETERS,
    is_standalone_stack,
)
from driftwarden.core.errors import ConfigurationError, DeploymentNotFound, DeploymentUnavailable
from driftwarden.core.installation import Installation
from driftwarden.fleet.region_cache import NO_REGION, RegionCache
from driftwarden.reports.storage.s3 import AWS_ERRORS
from driftwarden.state.cloudformation.api import is_missing_stack


@dataclass(frozen=True, slots=True, kw_only=True)
class CloudFormationStack:
    """The relevant fields of a DescribeStacks entry."""

    name: str
    status: str
    description: str
    outputs: Mapping[str, str]
    parameters: frozenset[str] = frozenset()

    @property
    def has_buckets(self) -> bool:
        """Whether it is the main stack of a deployment whose creation has finished."""
        return REPORTS_OUTPUT in self.outputs or CONTROL_OUTPUT in self.outputs

    @property
    def is_template(self) -> bool:
        """Whether it was created from the single template."""
        return self.is_standalone and TEMPLATE_PARAMETERS["revert"] in self.parameters

    @property
    def installation(self) -> Installation:
        """How a main stack was deployed."""
        if self.is_template:
            return Installation.TEMPLATE
        if self.is_standalone:
            return Installation.CONFIG_FILE
        return Installation.CDK_APP

    @property
    def is_standalone(self) -> bool:
        """Whether Driftwarden defines it, as opposed to a user's CDK app that embeds the constructs."""
        return is_standalone_stack(self.description, self.outputs)


class RegionSearch:
    """One search for the main stack of a deployment."""

    def __init__(self, clients: Clients, name: str) -> None:
        self._clients = clients
        self._name = name
        self._cache = RegionCache(clients.account_id, name)
        self._stacks: dict[str, CloudFormationStack] = {}
        self._errors: dict[str, Exception] = {}

    def run(self, *, trusts_absence: bool) -> tuple[str, CloudFormationStack]:
        """Return the region and the stack. Raises like `find_deployment`.

        The caller's region and the cached one are searched first. All other enabled regions follow, unless:
        - The cached region still has a complete deployment.
        - `trusts_absence` is set, the cache says that there is no deployment, and the first step found none.
        """
        clients = self._clients
        name = self._name
        cached = self._cache.load()
        first = {clients.region}
        if cached in clients.list_known_regions("cloudformation"):
            first.add(cached)
        self._search(first, clients.retrying_client)
        if error := self._errors.get(cached):
            raise DeploymentUnavailable(
                f"The deployment {name} in {cached} could not be described ({format_aws_error(error)}). "
                f"Allow cloudformation:DescribeStacks on it or, if it has moved, delete {self._cache.path}."
            )

        is_absent = trusts_absence and cached == NO_REGION and not self._stacks
        if not is_absent and cached not in self._list_complete():
            others = set(list_enabled_regions(clients, fails_fast=True)) - first
            self._search(others, clients.probe_client)
            if not (self._stacks or self._find_unsearched()):
                self._cache.store(NO_REGION)

        region = self._select_region()
        if region != cached:
            self._cache.store(region)
        return region, self._stacks[region]

    def _select_region(self) -> str:
        """Return the only region that has the deployment. Raises if there is none, or several."""
        name = self._name
        # A failed creation in one region must not hide the deployment in another.
        regions = self._list_complete() or sorted(self._stacks)
        if not regions:
            raise self._build_not_found_error()
        if len(regions) > 1:
            self._cache.store("")  # Otherwise, a run in a third region would see only the remembered one.
            raise DeploymentUnavailable(
                f"There is a deployment {name} in each of {', '.join(regions)}. One that you did not create "
                f"can hide drift. Delete it, or select one with --deployment {name}@REGION."
            )
        return regions[0]

    def _list_complete(self) -> list[str]:
        """Return the regions in which the stack that was found has finished its creation."""
        return sorted(region for region, stack in self._stacks.items() if stack.has_buckets)

    def _search(self, regions: Iterable[str], get_client: Callable[[str, str], Any]) -> None:
        def describe(region: str) -> None:
            try:
                stack = describe_stack(get_client("cloudformation", region), self._name)
            except AWS_ERRORS as error:
                self._errors[region] = error
                return
            if stack and (stack.has_buckets or stack.is_standalone):
                self._stacks[region] = stack

        map_concurrently(describe, regions, MAX_CONNECTIONS)

    def _find_unsearched(self) -> str:
        """Return a region whose error leaves open whether there is a deployment, or "".

        That is the caller's own, or one that is accessible but throttled the request or failed.
        """
        if self._clients.region in self._errors:
            return self._clients.region
        for region, error in sorted(self._errors.items()):
            if isinstance(error, ClientError) and get_error_code(error) not in NO_REGION_ACCESS_CODES:
                return region
        return ""

    def _build_not_found_error(self) -> ConfigurationError:
        errors = self._errors
        if region := self._find_unsearched():
            return ConfigurationError(
                f"Could not describe the stack {self._name} in {region} "
                f"({format_aws_error(errors[region])}). "
                "Try again, or allow the caller cloudformation:DescribeStacks."
            )

        message = f"There is no deployment {self._name} in account {self._clients.account_id}"
        if errors:
            message += ", in the regions that you can access"
        failed = [region for region in errors if get_error_code(errors[region]) not in NO_REGION_ACCESS_CODES]
        if failed:
            message += f". The search failed in {', '.join(sorted(failed))}"
        return DeploymentNotFound(f"{message}. Check the account and --deployment.")


def describe_stack(client: Any, name: str) -> CloudFormationStack | None:
    """Return a stack, or None if it does not exist. Raises botocore's errors."""
    try:
        stack = client.describe_stacks(StackName=name)["Stacks"][0]
    except AWS_ERRORS as error:
        if is_missing_stack(error):
            return None
        raise
    if stack["StackStatus"] == "DELETE_COMPLETE":
        return None
    return CloudFormationStack(
        name=stack["StackName"],
        status=stack["StackStatus"],
        description=stack.get("Description", ""),
        outputs={output["OutputKey"]: output["OutputValue"] for output in stack.get("Outputs", [])},
        parameters=frozenset(parameter["ParameterKey"] for parameter in stack.get("Parameters", [])),
    )
