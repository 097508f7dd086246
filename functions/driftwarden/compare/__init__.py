"""Compare a resource's expected properties with its live properties. This package makes no AWS calls.

Start at `comparison.py`. The modules use these terms:

- `expected` is one value of the baseline, and `actual` is the live value at the same path. `prop` holds the
  rules for that path.
- A *sibling* is another resource of the same stack. A *foreign* resource belongs to another stack.
- ABSENT stands for a missing value. UNKNOWN stands for a value that could not be resolved.

Each folder imports only those below it:

    owners/     Finds the live values and children that another stack or a controller sets.
    differ/     Walks the expected and live properties, and yields their differences.
    values/     Decides whether two forms of a value are equivalent.
    declared/   Looks up, aligns and validates the values that a template declares.
"""

from driftwarden.properties.rules.context import ComparisonContext

__all__ = ["ComparisonContext"]  # Only for scripts outside this repository.
