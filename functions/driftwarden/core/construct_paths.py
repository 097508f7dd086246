"""Match command-line names with stacks and resources, by name or by CDK construct path.

A resource's construct path is the `aws:cdk:path` of its template, such as `Prod/Shop/Orders/Resource`. It
starts with the path of its stack, which for a nested stack starts with that of the parent.
"""

import re
from collections.abc import Iterable, Mapping
from fnmatch import fnmatchcase
from typing import Final

from driftwarden.core.errors import UsageError
from driftwarden.core.stacks import StackRef

_CDK_HASH: Final = re.compile(r"[0-9A-F]{8}$")
_DEFAULT_CHILD: Final = re.compile(r"(/Resource|/Default)+$")


def is_construct_path(name: str) -> bool:
    """Return whether an argument is a construct path. A slash after a colon is part of an ARN or a value."""
    return "/" in name.partition(":")[0]


def contains_construct(scope: str, path: str) -> bool:
    """Return whether `path` is the construct `scope` or is inside it. `scope` may be a glob pattern."""
    scope = scope.rstrip("/")
    return bool(path) and (f"{path}/".startswith(f"{scope}/") or fnmatchcase(f"{path}/", f"{scope}/*"))


def matches_stack(name: str, ref: StackRef, paths: Iterable[str] = ()) -> bool:
    """Return whether a filter matches a stack, one of its ancestors, or one of the given constructs.

    Args:
        name: A stack name, a construct path, or a glob pattern of either.
        ref: The stack.
        paths: Construct paths of the stack's resources. To filter findings, pass only the finding's own.
    """
    # The CDK names the stack `Prod/Shop` `Prod-Shop` by default.
    pattern = name.rstrip("/").replace("/", "-")
    if any(fnmatchcase(stack, pattern) for stack in ref.lineage):
        return True
    return any(contains_construct(name, path) for path in paths)


def has_default_name(stack: str, path: str) -> bool:
    """Return whether the CDK would give the name of this stack, or of its root, to the stack of `path`."""
    return f"{path}/".replace("/", "-").startswith(stack.partition("~")[0] + "-")


def shorten_path(path: str) -> str:
    """Return a resource's path without its first part and `/Resource`, as the subject of an alert has it."""
    return _DEFAULT_CHILD.sub("", path).partition("/")[2]


def find_logical_id(name: str, paths: Mapping[str, str]) -> str:
    """Return the logical id of the resource that `name` selects, or `name` itself if there is none.

    Args:
        name: A logical id, with or without its CDK hash, or a construct path, which may be shortened.
        paths: The stack's construct paths by logical id; empty text where there is none.

    Raises:
        UsageError: Several resources match.
    """
    if not name or name in paths:
        return name

    matches = [logical_id for logical_id, path in paths.items() if path == name]
    if not matches:
        matches = sorted(key for key, path in paths.items() if name in _list_short_names(key, path))
    if len(matches) > 1:
        raise UsageError(f"{name} is ambiguous. Use one of: {', '.join(matches)}.")
    if not matches:
        return name
    return matches[0]


def _list_short_names(logical_id: str, path: str) -> list[str]:
    """Return other names of a resource, such as `Orders` for `Orders1A2B3C4D` and `Shop/Orders/Resource`."""
    return [_CDK_HASH.sub("", logical_id), _DEFAULT_CHILD.sub("", path), shorten_path(path)]


def find_selector(text: str, paths: Mapping[str, str]) -> str:
    """Convert `CONSTRUCT_PATH[:PATH]` to `LOGICAL_ID[:PATH]`, or return "" if no resource has that path.

    Both parts can contain colons, so the longest construct path that exists is used.
    """
    for end in range(len(text), 0, -1):
        suffix = text[end:]
        if suffix and not suffix.startswith(":"):
            continue
        logical_id = find_logical_id(text[:end], paths)
        if logical_id in paths:
            return logical_id + suffix
    return ""
