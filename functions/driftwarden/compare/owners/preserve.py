"""Keep what other stacks added to a property when it is reverted.

For example, a revert of a security group's rules must not remove the rule that another stack declares.
"""

from driftwarden.compare.owners.shared_property import SharedProperty
from driftwarden.core.model import Properties
from driftwarden.resources.spec.siblings import list_or_empty


def preserve_foreign_values(shared: SharedProperty, desired: Properties, live: Properties) -> Properties:
    """Return `desired` with everything that other stacks declare exactly as it is in `live`.

    A revert writes the result, so that it does not remove another stack's rule or policy.
    """
    wanted = shared.get_value(desired)
    actual = shared.get_value(live)
    if wanted == actual or not shared.contributing_stacks:
        return desired
    if not (isinstance(wanted, list) or isinstance(actual, list)):
        if not shared.list_owners(live):
            return desired
        return shared.replace_value(desired, actual)
    return _preserve_elements(shared, desired, live)


def _preserve_elements(shared: SharedProperty, desired: Properties, live: Properties) -> Properties:
    """Return `desired` with a list of our desired elements and the live elements of other stacks."""
    wanted = list_or_empty(shared.get_value(desired))
    actual = list_or_empty(shared.get_value(live))
    stacks = shared.contributing_stacks.values()
    own_live = shared.remove_declared(actual, shared.own_template_value, stacks)
    foreign = [item for item in actual if item not in own_live]
    # If both stacks declare an element under one name, writing ours would overwrite theirs.
    kept = own_live if foreign else shared.own_template_value
    own = shared.remove_declared(wanted, kept, stacks)
    merged = [*own, *foreign]
    if merged == wanted:
        return desired
    # If only the order would change, keep the live list, so that there is nothing to write.
    is_unchanged = len(merged) == len(actual) and all(item in actual for item in merged)
    if is_unchanged:
        return shared.replace_value(desired, shared.get_value(live))
    return shared.replace_value(desired, merged)
