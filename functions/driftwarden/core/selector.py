"""Select resources or property paths to scan, accept or revert.

For example, the argument `Orders:Tags` `includes` the resource Orders. It `covers` the paths `Tags` and
`Tags.team`, but `names` only `Tags`.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Final

from driftwarden.core.construct_paths import find_logical_id
from driftwarden.core.errors import UsageError
from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import format_path, matches_path, parse_path
from driftwarden.core.model import PropertyPath

NOT_SELECTED: Final = "not selected"
_WHOLE_RESOURCE: Final = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class ResourceSelector:
    """Selected paths by logical id. No paths selects the whole resource; no ids selects all resources."""

    paths: Mapping[str, tuple[PropertyPath, ...]] = field(default_factory=dict)

    @classmethod
    def parse(cls, texts: Iterable[str]) -> ResourceSelector:
        """Parse `LOGICAL_ID` and `LOGICAL_ID:PATH` arguments.

        Raises:
            UsageError: An argument has another form.
        """
        return _merge(map(_parse_selection, texts))

    def expand(self, logical_ids: Collection[str]) -> ResourceSelector:
        """Complete the ids that lack their CDK hash. Raises UsageError if one is ambiguous."""
        known = dict.fromkeys(logical_ids, "")
        return _merge((find_logical_id(name, known), paths) for name, paths in self.paths.items())

    def with_findings(self, findings: Iterable[Finding]) -> ResourceSelector:
        """Return a selector of these paths and those of the findings."""
        return _merge([*self.paths.items(), *((item.logical_id, (item.path,)) for item in findings)])

    def __bool__(self) -> bool:
        return bool(self.paths)

    def includes(self, logical_id: str) -> bool:
        """Return whether any part of a resource is selected."""
        return not self.paths or logical_id in self.paths

    def covers(self, logical_id: str, path: PropertyPath) -> bool:
        """Return whether a path or one of its ancestors is selected."""
        if not self.paths:
            return True
        return any(matches_path(prefix, path) for prefix in self._list_selected(logical_id))

    def names(self, logical_id: str, path: PropertyPath) -> bool:
        """Return whether a path itself is selected, rather than only an ancestor or its resource.

        The empty path is that of a deleted resource, which its logical id selects.
        """
        selected = self._list_selected(logical_id)
        return any(len(own) == len(path) and matches_path(own, path) for own in selected)

    def _list_selected(self, logical_id: str) -> list[PropertyPath]:
        """Return the selected paths of a resource. The empty path stands for all of it."""
        if logical_id not in self.paths:
            return []
        return list(self.paths[logical_id]) or [()]

    def describe_unmatched(self, findings: Collection[Finding]) -> Iterator[str]:
        """Yield a message for each selected path without a finding, suggesting an ancestor that has one."""
        for logical_id, paths in self.paths.items():
            differing = [finding.path for finding in findings if finding.logical_id == logical_id]
            for path in paths:
                # A finding with an empty path is a deleted resource, in which every path differs.
                if any(not changed or matches_path(path, changed) for changed in differing):
                    continue
                parents = [format_path(changed) for changed in differing if path[: len(changed)] == changed]
                message = f"nothing differs at {logical_id}:{format_path(path)}"
                if parents:
                    message += f". The change is reported at {parents[0]}, so select that path"
                yield message


SELECT_ALL: Final = ResourceSelector()


def _parse_selection(text: str) -> tuple[str, tuple[PropertyPath, ...]]:
    """Return the logical id of an argument, and its property path, if any, which is in report notation."""
    name, colon, path = text.partition(":")
    if not name or (colon and not path):
        raise UsageError(f"{text!r} is not a valid selector: use LOGICAL_ID or LOGICAL_ID:PATH.")
    if not path:
        return name, _WHOLE_RESOURCE
    try:
        return name, (parse_path(path),)
    except ValueError:
        raise UsageError(
            f"The path {path!r} is invalid; quote segments that contain dots or brackets."
        ) from None


def _merge(selections: Iterable[tuple[str, tuple[PropertyPath, ...]]]) -> ResourceSelector:
    """Combine the paths of each logical id. A whole resource includes any of its paths."""
    merged: dict[str, tuple[PropertyPath, ...]] = {}
    for name, paths in selections:
        if paths == _WHOLE_RESOURCE or merged.get(name) == _WHOLE_RESOURCE:
            merged[name] = _WHOLE_RESOURCE
        else:
            merged[name] = (*merged.get(name, ()), *paths)
    return ResourceSelector(paths=merged)
