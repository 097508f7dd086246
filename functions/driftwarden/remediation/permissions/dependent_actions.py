"""Find the extra IAM actions that an update needs because of the values in it ("dependent actions").

A service can check other permissions than that of the API call, or call other services with the caller's
credentials. For example, Lambda encrypts a function's variables with the caller's credentials. A revert of
`Environment` therefore needs the KMS actions that are declared for `KmsKeyArn`, although the key has not
drifted.
"""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple

from driftwarden.core.model import ABSENT, Properties
from driftwarden.core.property_paths import iter_strings
from driftwarden.remediation.write.update import is_unset
from driftwarden.resources.registry import find_service_reader
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.writes import Write

_CUSTOMER_KEY: Final = re.compile(r":key/|alias/(?!aws/)|^mrk-|^[0-9a-f-]{36}$")
_DECRYPT: Final = "kms:Decrypt"


class DependentActions(NamedTuple):
    """The extra IAM actions that writing one property needs.

    Attributes:
        name: The top-level property that is written.
        actions: The IAM actions, such as `kms:Decrypt`.
        fails_silently: Whether AWS accepts the request without these actions, but does not fully apply it.
    """

    name: str
    actions: set[str]
    fails_silently: bool


def list_dependent_actions(resource_type: str) -> set[str]:
    """Return every extra IAM action that writing a property of this type can need, such as `iam:PassRole`.

    The set is empty for a type that is read only through Cloud Control.
    """
    return {action for prop in _get_properties(resource_type).values() for action in prop.dependent_actions}


def iter_dependent_actions(
    resource_type: str, desired: Properties, live: Properties, written: Collection[str]
) -> Iterator[DependentActions]:
    """Yield the extra IAM actions that one update needs for the values that it sends.

    Unchanged properties count too if the update sends them again, or encrypts with the key that they name.

    Args:
        resource_type: CloudFormation type name.
        desired: All properties after the update.
        live: All properties before it.
        written: Names of the top-level properties that the update writes.
    """
    properties = _get_properties(resource_type)
    for path, prop in properties.items():
        if not prop.dependent_actions:
            continue
        segments = path.split(".")
        after = list(_iter_values(desired, segments))
        before = list(_iter_values(live, segments))
        if segments[0] in written:
            actions = _select_actions(prop, [value for value in after if value not in before])
            # The service decrypts with the old key, to encrypt with the new one.
            replaced = _select_actions(prop, [value for value in before if value not in after])
            yield DependentActions(segments[0], actions | (replaced & {_DECRYPT}), prop.fails_silently)
        elif causes := [name for name in written if _uses_unchanged(name, properties.get(name), prop)]:
            yield DependentActions(min(causes), _select_actions(prop, after), prop.fails_silently)


def _get_properties(resource_type: str) -> Mapping[str, Prop]:
    spec = find_service_reader(resource_type)
    if spec is None:
        return {}
    return spec.properties


def _iter_values(value: Any, segments: Sequence[str]) -> Iterator[Any]:
    """Yield the values at a path that are not empty. The segment `*` selects each element of a list."""
    if not segments:
        if not is_unset(value):
            yield value
    elif isinstance(value, Mapping):
        yield from _iter_values(value.get(segments[0], ABSENT), segments[1:])
    elif isinstance(value, list):
        for element in value:
            yield from _iter_values(element, segments[1:])


def _select_actions(prop: Prop, values: list[Any]) -> set[str]:
    """Return the IAM actions that sending these values needs. KMS actions need a customer managed key."""
    if not values:
        return set()
    if any(map(_CUSTOMER_KEY.search, iter_strings(values))):
        return {*prop.dependent_actions}
    return {action for action in prop.dependent_actions if not action.startswith("kms:")}


def _uses_unchanged(name: str, written: Prop | None, unchanged: Prop) -> bool:
    """Return whether writing the property `name` also needs the permissions of the property `unchanged`.

    It does if the same request sends `unchanged` again, or if `unchanged` names the KMS key that encrypts
    `name`. `written` is the declaration of `name`, if there is one.
    """
    if name in unchanged.encrypts:
        return True
    resending = {write for write in unchanged.writes if isinstance(write, Write) and write.resends_unchanged}
    return written is not None and not resending.isdisjoint(written.writes)
