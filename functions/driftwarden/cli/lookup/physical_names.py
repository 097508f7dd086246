"""Finds resources by a physical name or an ARN, such as `orders` or `arn:aws:sqs:REGION:ACCOUNT:orders`.

Two places are searched. The stacks of the caller's account have every declared resource. The deployment's
histories add the other accounts and the resources in no stack, but only resources that had a finding.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import chain
from typing import Final

from driftwarden.cli.lookup.scanner_data import require_reports_bucket
from driftwarden.cli.lookup.source_search import MANY_STACKS
from driftwarden.cli.lookup.stacks import StackSearch
from driftwarden.cli.session import CommandSession
from driftwarden.cloudtrail.attribution.events import get_resource_names
from driftwarden.cloudtrail.attribution.resource_names import split_names
from driftwarden.cloudtrail.event_sources import get_event_source
from driftwarden.core.arns import find_arn
from driftwarden.core.concurrency import call_concurrently, map_concurrently
from driftwarden.core.errors import ConfigurationError, DeploymentNotFound, PublishError, StateError
from driftwarden.core.stack_query import StackQuery
from driftwarden.core.stacks import SourceKind, StackId, StackRef
from driftwarden.findings.model.finding import FindingState
from driftwarden.findings.storage.store import load_history
from driftwarden.resources.skipped import should_read
from driftwarden.storage.keys import HISTORIES
from driftwarden.storage.s3 import ReportBucket

_PREFIXED_SERVICES: Final = ("iam", "apigateway", "autoscaling")
"""Their ARNs have a path or a generated id before the name (Service Authorization Reference)."""
_LOAD_BALANCER_ID: Final = re.compile(r"(?<=:elasticloadbalancing:)(.+)/[0-9a-f]{16}$")
"""The ARN of a load balancer or a target group has a generated id after the name."""
_DEPARTED: Final = (FindingState.REMOVED, FindingState.REPLACED)
_MAX_SILENT_STACKS: Final = 20


@dataclass(frozen=True, slots=True)
class NamedResource:
    """A resource that has the name. `finding_id` is set if a history knows the resource."""

    stack: StackId
    logical_id: str
    resource_type: str
    finding_id: str = ""


def find_named_resources(
    session: CommandSession, search: StackSearch, name: str, account: str
) -> list[NamedResource] | None:
    """Return the resources with this name or ARN, or None if it is the name of a stack.

    A place that cannot be read becomes a failure in `search.coverage`.

    Args:
        session: The command's session. Its regions limit the search.
        search: The stacks of the caller's account.
        name: The physical name or the ARN.
        account: The only account to search, or "".
    """
    refs: Sequence[StackRef] = ()
    if account in ("", session.clients.account_id):
        refs = search.list_all()
        if any(ref.name == name for ref in refs):
            return None
    if len(refs) > _MAX_SILENT_STACKS:
        session.out.print_note(f"Searching {len(refs):,} stacks for a resource with this name.")
    query = StackQuery.parse(
        "*", account=account, regions=session.regions or (), source=session.options.source
    )
    declared, tracked = call_concurrently(
        lambda: _search_stacks(session, search, refs, name), lambda: _search_histories(session, query, name)
    )

    unique = {(item.stack, item.logical_id): item for item in (*declared, *tracked)}
    return _select_kind([unique[key] for key in sorted(unique)], name)


def has_physical_name(resource_type: str, physical_id: str, name: str) -> bool:
    """Return whether a name or an ARN fits a resource. The caller compares the account and the region."""
    if not physical_id:
        return False
    if name == physical_id:
        return True
    arn = find_arn(name)
    if arn is None:
        own_name = _LOAD_BALANCER_ID.sub(r"\1", physical_id).rpartition("|")[2]
        return name in get_resource_names(own_name)

    service = arn.service
    # The ARN of a log group can end with `:*`.
    given = split_names(name.removesuffix(":*"))
    own = split_names(physical_id)
    if service in _PREFIXED_SERVICES:
        given = given[-len(own) :]
    if given != own:
        return False
    type_service = resource_type.removeprefix("AWS::").partition("::")[0].lower()
    return service in (type_service, get_event_source(resource_type).partition(".")[0])


def _search_stacks(
    session: CommandSession, search: StackSearch, refs: Sequence[StackRef], name: str
) -> Iterator[NamedResource]:
    def search_stack(ref: StackRef) -> list[NamedResource]:
        try:
            records = search.sources.stores[ref.source].list_resources(ref)
        except StateError as error:
            search.coverage.failures[ref.source, ref.region] = error
            return []
        stack = StackId.from_ref(ref, session.clients.account_id)
        return [
            NamedResource(stack, record.logical_id, record.resource_type)
            for record in records
            if has_physical_name(record.resource_type, record.physical_id, name)
            and should_read(record.resource_type)
        ]

    if len(refs) >= MANY_STACKS:
        regions = {ref.region for ref in refs if ref.source is SourceKind.CLOUDFORMATION}
        search.sources.stores[SourceKind.CLOUDFORMATION].pin_stacks(regions)
    return chain.from_iterable(map_concurrently(search_stack, refs))


def _search_histories(session: CommandSession, query: StackQuery, name: str) -> list[NamedResource]:
    try:
        bucket = require_reports_bucket(session)
        stacks = list(filter(query.allows, bucket.list_stacks(HISTORIES)))
        return list(
            chain.from_iterable(map_concurrently(lambda stack: _search_history(bucket, stack, name), stacks))
        )
    except DeploymentNotFound:
        return []
    except (ConfigurationError, PublishError) as error:
        session.out.warn(f"the findings of scheduled scans were not searched. {error}")
        return []


def _search_history(bucket: ReportBucket, stack: StackId, name: str) -> list[NamedResource]:
    """Return an entry for each finding of the resource, the most recently seen last."""
    history = load_history(bucket, stack).content
    findings = sorted(
        history.findings_by_id.values(), key=lambda item: (item.is_open, item.timeline.last_seen)
    )
    return [
        NamedResource(stack, finding.logical_id, finding.type, history.get_id(finding))
        for finding in findings
        if finding.state not in _DEPARTED
        and has_physical_name(finding.type, finding.resource.physical_id, name)
    ]


def _select_kind(resources: list[NamedResource], name: str) -> list[NamedResource]:
    """Prefer the type that an ARN names. For example, a role and its instance profile often share a name."""
    if arn := find_arn(name):
        kind = re.split(r"[:/]", arn.resource)[0].replace("-", "").lower()
        return [item for item in resources if item.resource_type.lower().endswith(kind)] or resources
    return resources
