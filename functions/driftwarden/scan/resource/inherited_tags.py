"""Treat the tags that a resource inherited at its creation as declared.

For example, EC2 copies a launch template's tags to each instance that it launches. The instance's own
declaration does not show them, but they are no edit. A tag of the declaration or of the stack takes
precedence, because it is sent with the request that creates the resource.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Final

from driftwarden.compare.declared.stack_tags import add_stack_tags
from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, Properties, ResourceState
from driftwarden.properties.canonical.tags import normalize_tags
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.secrets.text.references import iter_tokens

TAGS: Final = "Tags"


def get_tags(properties: Properties) -> dict[str, str]:
    """Return the values of the `Tags` property by key."""
    tags = normalize_tags(properties.get(TAGS)) or {}
    return {key: value for key, (value, _) in tags.items()}


def select_undeclared(record: ResourceState, tags: Mapping[str, str]) -> dict[str, str]:
    """Return the tags whose keys neither the resource nor its stack declares."""
    declared = {*get_tags(record.properties), *record.stack_tags}
    return {key: value for key, value in tags.items() if key not in declared}


def add_present_tags(record: ResourceState, inherited: Mapping[str, str], live: Properties) -> ResourceState:
    """Expect the inherited tags whose keys are live, or in cdkd's capture.

    Any other tag may have been removed by a stack update that stopped declaring its key. Only a snapshot
    shows that someone removed it.
    """
    if not inherited:
        return record
    present = {*get_tags(live), *get_tags(record.cdkd_capture or {})}
    return add_inherited_tags(record, {key: value for key, value in inherited.items() if key in present})


def add_inherited_tags(record: ResourceState, inherited: Mapping[str, str]) -> ResourceState:
    """Return the record with these tags declared, or the record itself if that adds none."""
    if TAGS not in record.properties and TAGS in (record.cdkd_capture or ()):
        return record  # The capture has the inherited tags, and no declaration contradicts it.

    # A `{{resolve:...}}` text in a declaration would be resolved, and a revert would write that secret.
    undeclared = select_undeclared(record, inherited)
    added = {key: value for key, value in undeclared.items() if not any(iter_tokens([key, value]))}
    if not added:
        return record
    properties = add_stack_tags(replace(record, stack_tags=added), [(TAGS, key) for key in added])
    return replace(record, properties=properties)


def find_inherited_tag_refusal(result: ComparedResource, difference: Difference) -> str:
    """Return a refusal if a tag that looks added may be an inherited tag with another value, or else "".

    Any added tag may be, if the launch template's version is deleted or may not be read, unless cdkd's
    capture lacks the tag. A snapshot cannot rule it out, because a snapshot is not trusted.
    """
    if difference.path[:1] != (TAGS,) or difference.expected is not ABSENT or result.read_context is None:
        return ""
    added = {*difference.path[1:2]} or {*get_tags({TAGS: difference.live})}
    inherited = result.read_context.inherited_tags
    if inherited is None and TAGS in (capture := result.read_context.record.cdkd_capture or {}):
        inherited = get_tags(capture)
    if inherited is not None and added.isdisjoint(inherited):
        return ""
    return (
        "the tag may come from the instance's launch template, but its value there is unknown or cannot be "
        "written. Check which value it should have, and set or remove the tag manually, or accept the edit"
    )
