"""Decide which properties declare a resource's live values. No text or intrinsic function is involved.

A live value cannot simply be copied. It can have read-only fields or another order, and other properties may
have to change with it.
"""

from collections.abc import Iterator, Sequence
from typing import Any

from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, UNKNOWN, Properties, PropertyPath, ResourceState
from driftwarden.core.property_paths import get_value, overlaps, replace_value
from driftwarden.keep.values.declared_values import (
    find_unset_block,
    list_parents,
    to_declared_element,
    to_declared_value,
)
from driftwarden.keep.values.merge import DeclarationMerger
from driftwarden.keep.values.pairing import normalize
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.elements import get_property, has_elements, replace_element
from driftwarden.properties.rules.properties import PropertyContext
from driftwarden.resources.registry import get_declaration


class ValuePlanner:
    """Computes the properties that one resource must declare. They can contain secrets.

    Args:
        record: The resource as the file declares it.
        live: Its live properties.
        context: The resource's stack.
    """

    def __init__(self, record: ResourceState, live: Properties, context: ComparisonContext) -> None:
        self._type = record.resource_type
        self._declared = record.properties
        self._live = live
        self._differ = ResourceDiffer.from_record(record, record.properties, context)
        self._merger = DeclarationMerger(record, live, context)

    def plan(self, differences: Sequence[Difference]) -> Properties:
        """Return all properties, with the live values of `differences` and of their dependent fields."""
        # A path can lead into a document that the file declares as JSON text.
        in_file_form = self._declared
        for difference in differences:
            for parent in list_parents(difference.path):
                in_file_form = replace_value(
                    in_file_form, parent, try_parse_json(get_value(in_file_form, parent))
                )

        in_aws_form, changed_paths = self._insert_live_values(in_file_form, differences)
        for path in changed_paths:
            value = get_value(in_aws_form, path)
            if value is not ABSENT:
                value = self._merger.merge(
                    get_property(self._type, path), get_value(in_file_form, path), value
                )
            in_file_form = replace_value(in_file_form, path, value)
            in_file_form = self._remove_emptied_parents(in_file_form, path)
        return in_file_form

    def _insert_live_values(
        self, properties: Properties, differences: Sequence[Difference]
    ) -> tuple[Properties, list[PropertyPath]]:
        """Return the properties with the live values, and the changed paths."""
        paths = []
        for difference in differences:
            path, value = self._choose_path_and_value(difference)
            properties = replace_element(
                self._type, properties, path, value, get_value(self._live, path[:-1])
            )
            if has_elements(get_property(self._type, path[:-1])):
                paths.append(path[:-1])
            else:
                paths.append(path)

        dependent_paths = []
        for path in dict.fromkeys(paths):
            for dependent_path, value in self._iter_dependents(path, properties):
                properties = replace_value(properties, dependent_path, value)
                dependent_paths.append(dependent_path)
        return properties, list(dict.fromkeys(paths + dependent_paths))

    def _choose_path_and_value(self, difference: Difference) -> tuple[PropertyPath, Any]:
        """Return the path to set, and its value. A block that the file or AWS lacks is set as a whole."""
        path = difference.path
        live = (difference.unhashed or difference).live
        parent = get_property(self._type, path[:-1])
        if has_elements(parent):
            return path, to_declared_element(parent, live)

        if not parent.shape.is_map:
            unset_block = find_unset_block(self._type, self._live, path)
            for block in list_parents(difference.path):
                if block == unset_block or get_value(self._declared, block) is ABSENT:
                    path = block
                    live = get_value(self._live, block)
                    break

        prop = get_property(self._type, path)
        if isinstance(live, list):
            live = self._differ.remove_sibling_values(prop, get_value(self._declared, path), live)
        return path, to_declared_value(prop, live)

    def _iter_dependents(
        self, changed: PropertyPath, in_aws_form: Properties
    ) -> Iterator[tuple[PropertyPath, Any]]:
        """Yield the path and the live value of each property that must change together with `changed`.

        An example is a table's `ProvisionedThroughput` for its `BillingMode`. A scan may not report it.
        """
        spec = get_declaration(self._type)
        if spec is None:
            return
        for rule in spec.dependencies:
            # `rule.paths` depend on `rule.on`. If any of them changes, all the others must match AWS too.
            paths = [tuple(text.split(".")) for text in (*rule.on, *rule.paths)]
            if not rule.on or not overlaps(changed, paths):
                continue
            for path in paths:
                if overlaps(path, [changed]):
                    continue
                prop = get_property(self._type, path)
                live = get_value(self._live, path)
                declared = get_value(in_aws_form, path)
                is_chosen_by_aws = declared is ABSENT and rule.value is UNKNOWN
                if not is_chosen_by_aws and self._is_outdated(prop, declared, live):
                    yield path, to_declared_value(prop, live)

    def _is_outdated(self, prop: PropertyContext, declared: Any, live: Any) -> bool:
        """Return whether the declared value, or else the default, is known to differ from the live one."""
        is_unreadable = live is ABSENT and (prop.never_read_back or prop.is_unread)
        if is_unreadable:
            return False
        if declared is ABSENT:
            return bool(to_declared_value(prop, live) != prop.get_initial_value(self._live, self._live))
        return bool(normalize(declared) != normalize(live))

    def _remove_emptied_parents(self, in_file_form: Properties, path: PropertyPath) -> Properties:
        """Remove the lists and maps around `path` that have lost their last member."""
        for length in range(len(path), 0, -1):
            block = path[:length]
            prop = get_property(self._type, block)
            value = get_value(in_file_form, block)
            is_emptied = value in ([], {}) and value != get_value(self._declared, block)
            if not is_emptied or prop.shape.required:
                continue
            is_empty_setting = block == path and to_declared_value(prop, value) is not ABSENT
            if not is_empty_setting:
                in_file_form = replace_value(in_file_form, block, ABSENT)
        return in_file_form
