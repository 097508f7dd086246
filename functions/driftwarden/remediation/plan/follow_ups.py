"""List the steps that someone must take before a reverted value has an effect, such as deploying an API."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import NamedTuple

from driftwarden.compare import ComparisonContext
from driftwarden.core.difference import Difference
from driftwarden.core.model import ResourceState
from driftwarden.resources.registry import get_declaration
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.secrets.physical_ids import mask_physical_id


def list_follow_ups(
    scanner: ResourceScanner, record: ResourceState, difference: Difference
) -> tuple[str, ...]:
    """Return the redacted steps that the resource's type declares for the reverted property."""
    declaration = get_declaration(record.resource_type)
    if declaration is None or declaration.follow_up is None or not difference.path:
        return ()

    stack = _MaskedLookup(scanner.context)
    property_name = str(difference.path[0])
    steps = declaration.follow_up.list_steps(property_name, stack.mask(record), stack, scanner.context.region)
    return tuple(map(scanner.resolver.redactor.redact_text, steps))


class _MaskedLookup(NamedTuple):
    """Looks up the stack's resources without the physical ids that were built from a secret."""

    context: ComparisonContext

    def mask(self, record: ResourceState) -> ResourceState:
        return replace(record, physical_id=mask_physical_id(record, self.context.siblings))

    def find_by_type(self, *type_names: str) -> Iterator[ResourceState]:
        return map(self.mask, self.context.find_by_type(*type_names))
