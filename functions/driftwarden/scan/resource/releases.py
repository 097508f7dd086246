"""Tells an ordinary release from other changes of a service whose stack a tool manages.

The ECS console creates a service with a stack, and releases later revisions without updating that stack. A
revision with the declared one's repositories and roles is such a release. One that runs an image from another
repository, or runs as another role, is drift.

That drift is identified by its repositories and roles, so further releases from them do not alert again.
In any stack, a revision that only a release can explain is named as passed over.
"""

from dataclasses import replace
from typing import Final

from driftwarden.core.difference import Difference
from driftwarden.core.errors import ReadError
from driftwarden.core.findings import Gap
from driftwarden.core.managed_stacks import find_managing_tool, is_same_family
from driftwarden.core.model import StackState
from driftwarden.findings.model.value_hashes import hash_shown_value
from driftwarden.resources.services.ecs.revisions import CODE_SOURCE, read_code_source, runs_presumed_revision
from driftwarden.scan.resource.result import ComparedResource

_REVISION: Final = "TaskDefinition"


def check_release(result: ComparedResource, state: StackState) -> ComparedResource:
    """Set `is_ordinary_release`. If the revisions cannot be read, the change is a gap instead."""
    result = _name_presumed_revision(result)
    tool = find_managing_tool(state.ref)
    context = result.read_context
    if tool is None or context is None:
        return result
    kind = result.record.resource_type
    release = next((item for item in result.differences if tool.is_release(kind, item.path)), None)
    if release is None or not is_same_family(release.expected, release.live):
        return result

    # Once a person has accepted a revision from another repository, its later releases are ordinary too.
    acceptances = state.acceptances.get(result.record.logical_id, ())
    accepted = [item.value for item in acceptances if item.path == release.path and not item.is_redeclared]
    known = [release.expected, *(value for value in accepted if is_same_family(value, release.live))]
    try:
        live = read_code_source(context, str(release.live))
        sources = [source for revision in known if (source := read_code_source(context, str(revision)))]
    except ReadError as error:
        reason = f"the service runs another revision, whose images and roles could not be read: {error}"
        gap = Gap(path=release.path, reason=reason, fixable=True, fault=error.fault, error_code=error.code)
        return _replace_with_gap(result, release, gap)
    if live is None:
        return result
    if any(map(live.is_within, sources)):
        return replace(result, is_ordinary_release=True)
    if not sources:  # Teams delete old revisions. The snapshot then has the only earlier values.
        context.responses[CODE_SOURCE] = live.to_fields()
    identified = replace(release, live_hash=hash_shown_value(live.to_fields()))
    others = (item for item in result.differences if item is not release)
    return replace(result, differences=(*others, identified), is_ordinary_release=not sources)


def _name_presumed_revision(result: ComparedResource) -> ComparedResource:
    context = result.read_context
    if result.record.resource_type != "AWS::ECS::Service" or context is None or result.live is None:
        return result
    is_reported = any(item.path == (_REVISION,) for item in result.differences)
    if is_reported or not runs_presumed_revision(context):
        return result
    passed_over = tuple(sorted({*result.resource.passed_over, _REVISION}))
    return replace(result, resource=replace(result.resource, passed_over=passed_over))


def _replace_with_gap(result: ComparedResource, release: Difference, gap: Gap) -> ComparedResource:
    return replace(
        result,
        differences=tuple(item for item in result.differences if item is not release),
        resource=replace(result.resource, gaps=(*result.resource.gaps, gap)),
    )
