"""Decide which findings are patched together, so that as many as possible are kept.

A tag can be kept alone. A table's billing mode and its throughput are valid only in combination, so they are
kept or refused together. Two queues that share a parameter can be kept only in the same patch.

Checking a patch takes a pass through the whole file. So one patch is first tried for all resources, and if
it is refused, one for each half of them.
"""

from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import chain

from driftwarden.core.grouping import group_by
from driftwarden.core.model import PropertyPath
from driftwarden.core.property_paths import overlaps
from driftwarden.keep.patch import Patcher, TemplatePatch
from driftwarden.keep.text.refusal import Refusal
from driftwarden.keep.values.eligibility import KeepCandidate, build_dependency_refusal
from driftwarden.state.template.parser import TemplateError


@dataclass(frozen=True, slots=True, kw_only=True)
class Progress:
    """The result so far. A finding is kept in `patch`, or refused, or still undecided."""

    patch: TemplatePatch
    refused: Mapping[KeepCandidate, Refusal]
    undecided: Sequence[KeepCandidate]

    def with_kept(self, items: Sequence[KeepCandidate], patch: TemplatePatch) -> Progress:
        """Return the result once `patch` has these findings too."""
        return replace(self, patch=patch, undecided=self.list_undecided_except(items))

    def with_refused(self, items: Sequence[KeepCandidate], refusal: Refusal) -> Progress:
        """Return the result once these findings are refused. One that is already decided stays as it is."""
        added = dict.fromkeys(self.select_undecided(items), refusal)
        return replace(self, refused={**self.refused, **added}, undecided=self.list_undecided_except(items))

    def list_undecided_except(self, items: Sequence[KeepCandidate]) -> list[KeepCandidate]:
        """Return the undecided findings other than these."""
        excluded = set(items)
        return [item for item in self.undecided if item not in excluded]

    def select_undecided(self, items: Iterable[KeepCandidate]) -> list[KeepCandidate]:
        """Return those of the findings that are undecided."""
        undecided = set(self.undecided)
        return [item for item in items if item in undecided]


def keep_findings(
    patcher: Patcher, items: Sequence[KeepCandidate], refused: Mapping[KeepCandidate, Refusal]
) -> Progress:
    """Keep or refuse each of `items`. No patch may contain a finding that is already `refused`."""
    progress = Progress(patch=TemplatePatch(patcher.original), refused=refused, undecided=items)
    resources = group_by(items, lambda item: item.finding.logical_id)
    return _keep_resources(patcher, progress, list(resources.values()))


def _keep_resources(
    patcher: Patcher, progress: Progress, resources: Sequence[Sequence[KeepCandidate]]
) -> Progress:
    """Keep or refuse the findings of some resources, with as few patches as possible."""
    if not resources:
        return progress
    if len(resources) == 1:
        return _keep_resource(patcher, progress, resources[0])

    # A refused finding can block others of its resource, which `_keep_resource` decides.
    with_refusals = {item.finding.logical_id for item in progress.refused}
    if with_refusals.isdisjoint(items[0].finding.logical_id for items in resources):
        undecided = progress.select_undecided(chain.from_iterable(resources))
        with suppress(Refusal, TemplateError):
            patch = patcher.extend(progress.patch, undecided, progress.refused, at_once=True)
            return progress.with_kept(undecided, patch)

    middle = len(resources) // 2
    progress = _keep_resources(patcher, progress, resources[:middle])
    return _keep_resources(patcher, progress, resources[middle:])


def _keep_resource(patcher: Patcher, progress: Progress, items: Sequence[KeepCandidate]) -> Progress:
    """Try one patch for all findings of a resource, and then one for each part that can be kept alone."""
    independent = [item for item in items if item.is_independent]
    dependent = [item for item in items if not item.is_independent]
    if blocker := find_refused_dependency(progress.refused, items[0]):
        progress = progress.with_refused(dependent, build_dependency_refusal(blocker))

    has_several_parts = bool(independent) and len(items) > 1
    if has_several_parts:
        with suppress(Refusal):
            return _keep_together(patcher, progress, items)

    parts = [dependent] + [[item] for item in independent]
    for part in parts:
        try:
            progress = _keep_together(patcher, progress, part)
        except Refusal as refusal:
            progress = progress.with_refused(part, refusal)
    return progress


def find_refused_dependency(refused: Iterable[KeepCandidate], item: KeepCandidate) -> KeepCandidate | None:
    """Return a refused finding on which the other findings of the item's resource may depend."""
    for other in refused:
        if other.is_selected and not other.is_independent and other.has_same_resource(item):
            return other
    return None


def _keep_together(patcher: Patcher, progress: Progress, items: Sequence[KeepCandidate]) -> Progress:
    """Keep all undecided findings among `items` with one patch, or raise Refusal."""
    undecided = progress.select_undecided(items)
    if not undecided:
        return progress

    try:
        patch = patcher.extend(progress.patch, undecided, progress.refused)
    except TemplateError:
        raise Refusal(
            "No change to the file was found that declares this value and leaves the template valid"
        ) from None
    except Refusal as refusal:
        # A shared parameter, mapping entry or anchor can change if all of its values were edited alike.
        if affected := _list_affected(progress.list_undecided_except(undecided), refusal.side_effects):
            with suppress(Refusal):
                return _keep_together(patcher, progress, [*undecided, *affected])
        raise
    return progress.with_kept(undecided, patch)


def _list_affected(
    items: Sequence[KeepCandidate], template_paths: Sequence[PropertyPath]
) -> list[KeepCandidate]:
    """Return the findings at these paths, and those that must be kept with them."""
    affected = [item for item in items if overlaps(item.template_path, template_paths)]
    dependent = [item for item in affected if not item.is_independent]
    for item in items:
        if item in affected or item.is_independent:
            continue
        if any(item.has_same_resource(other) for other in dependent):
            affected.append(item)
    return affected
