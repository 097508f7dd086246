"""Read resources outside a partial scan, and in related stacks, to learn which values are secret.

A NoEcho value or a manually added password exists only in AWS. A copy of it in a selected resource can be
masked only if the resource that identifies it as a secret is read too.

Such a resource is a holder. Those whose state shows a secret are read before the scan
(`read_recorded_holders`). The others, and the stacks with the same root stack (relatives), are read
afterwards, and only if the report has text that could be a secret (`read_other_holders`).
"""

import logging
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

from driftwarden.core.errors import StateError
from driftwarden.core.exit_codes import is_incomplete
from driftwarden.core.model import ResourceState, StackState
from driftwarden.core.property_paths import iter_nodes
from driftwarden.core.selector import ResourceSelector
from driftwarden.core.stacks import StackRef
from driftwarden.resources.skipped import NESTED_STACK_TYPE
from driftwarden.scan.resource.jobs import scan_resources
from driftwarden.scan.resource.result import ComparedResource, ReconciledResource
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.secrets.output.collect import collect_recorded_credentials
from driftwarden.secrets.resolve.resolvers import LiveResolver
from driftwarden.secrets.text.entropy import MIN_SECRET_LENGTH
from driftwarden.secrets.text.references import may_contain_secrets

log = logging.getLogger(__name__)

MAX_EXTRA_READS: Final = 500
"""CloudFormation's limit of resources per stack. Larger stacks may not be readable in one invocation."""


def read_recorded_holders(scanner: ResourceScanner, only: ResourceSelector) -> None:
    """Register the live secrets of unselected resources whose state has a mask, reference or credential."""
    _read(scanner, list(filter(_has_secrets, _list_unselected(scanner, only))))


def read_other_holders(
    scanner: ResourceScanner, only: ResourceSelector, results: Sequence[ComparedResource | ReconciledResource]
) -> None:
    """Register the live secrets of related stacks and unselected resources, if `results` may hold one."""
    if not _has_free_text(results):
        return
    read_relatives(scanner)
    if only:
        others = [record for record in _list_unselected(scanner, only) if not _has_secrets(record)]
        # Environment variables are the likeliest place for a secret, so read those resources first.
        others.sort(key=lambda record: "Environment" not in record.baseline)
        _read(scanner, others[:MAX_EXTRA_READS])


def list_relatives(state: StackState) -> Mapping[StackRef, Callable[[], StackState]]:
    """Return a loader for each other stack with the same root stack. Raises StateError."""
    has_nested = any(record.resource_type == NESTED_STACK_TYPE for record in state.records.values())
    if has_nested or len(state.ref.lineage) > 1:
        return state.list_relatives()
    return {}


def read_relatives(scanner: ResourceScanner) -> None:
    """Register the live secrets of the stacks with the same root stack, once per redactor."""
    ref = scanner.state.ref
    # The redactor remembers where it has already collected secrets.
    searched = scanner.resolver.redactor.searched_holders
    if ("live", ref.root) in searched:
        return
    searched.add(("live", ref.root))
    try:
        for load_state in list_relatives(scanner.state).values():
            state = load_state()
            context = replace(scanner.context, stack=state.ref.name, siblings=state.records)
            records = list(filter(_has_secrets, state.records.values()))
            _read(replace(scanner, state=state, context=context), records)
    except StateError as error:
        log.warning("Not all stacks related to %s were searched for secrets: %s", ref.name, error)


def register_unneeded_secrets(
    resolver: LiveResolver,
    scanners: Sequence[ResourceScanner],
    found: Sequence[Sequence[ComparedResource | ReconciledResource]],
) -> None:
    """Try to fetch the secrets that no comparison needs, if a result could contain a copy of one."""
    if any(map(_has_free_text, found)):
        for scanner in scanners:
            resolver.register_stack_secrets(scanner.state)


def _list_unselected(scanner: ResourceScanner, only: ResourceSelector) -> list[ResourceState]:
    return [record for name, record in scanner.state.records.items() if not only.includes(name)]


def _read(scanner: ResourceScanner, records: list[ResourceState]) -> None:
    """Scan the resources for the effect on the redactor, and discard their findings."""
    if records:
        selector = ResourceSelector(paths={record.logical_id: () for record in records})
        scan_resources([scanner], ResourceScanner.detect_drift, None, selector)


def _has_secrets(record: ResourceState) -> bool:
    return may_contain_secrets(record) or bool(collect_recorded_credentials(record))


def _has_free_text(results: Sequence[ComparedResource | ReconciledResource]) -> bool:
    """Return whether a report would show an error message, or a value long enough to be a secret."""
    for result in results:
        if is_incomplete(result.resource):
            return True
        for item in result.differences:
            if _has_long_text((item.path[1:], item.expected, item.live)):
                return True
    return False


def _has_long_text(value: Any) -> bool:
    nodes = iter_nodes(value, include_keys=True)
    return any(isinstance(node, str | int | float) and len(str(node)) >= MIN_SECRET_LENGTH for node in nodes)
