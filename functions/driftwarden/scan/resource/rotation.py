"""Tell a copy of a secret's earlier version from a value that someone wrote.

A `{{resolve:secretsmanager:...}}` reference copies the secret into the resource during a deploy. After a
rotation, that copy differs from the secret although nobody edited the resource, so its severity is low.
"""

from dataclasses import replace

from driftwarden.core.difference import Difference
from driftwarden.core.model import Properties, SecretText, StackState
from driftwarden.core.property_paths import iter_strings, overlaps
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.scan.resource.expected import ExpectedState
from driftwarden.secrets.resolve.baseline import resolve_baseline
from driftwarden.secrets.resolve.resolvers import LiveResolver, ReferenceResolver
from driftwarden.severity.credentials import ROTATED


def rate_rotated_copies(
    differences: list[Difference],
    expected: ExpectedState,
    live: Properties,
    *,
    state: StackState,
    resolver: ReferenceResolver,
    context: ComparisonContext,
) -> list[Difference]:
    """Set the severity of the differences that disappear if references resolve to earlier versions."""
    copies = [
        item
        for item in differences
        if any(isinstance(text, SecretText) for text in iter_strings(item.expected))
    ]
    texts = list(iter_strings([item.live for item in copies]))
    if not (texts and isinstance(resolver, LiveResolver)):
        return differences
    if not (earlier := resolver.find_earlier_versions(expected.record, state, texts)):
        return differences

    baseline = resolve_baseline(expected.record, state, resolver, overrides=earlier)
    remaining = [item.path for item in replace(expected, baseline=baseline).compare(live, context)]
    rated = []
    for item in differences:
        if overlaps(item.path, remaining):
            rated.append(item)
        else:
            rated.append(replace(item, severity=ROTATED))
    return rated
