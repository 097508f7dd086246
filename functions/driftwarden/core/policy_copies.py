"""The paths of findings on a policy that has several targets.

Such a resource puts a copy of its document on each role, queue or topic. The path of a finding on one copy
ends with its target, as in `PolicyDocument.Statement.@role/web`. A rule for `PolicyDocument.Statement`
therefore covers all copies.
"""

from typing import Final

from driftwarden.core.model import PropertyPath

DOCUMENT: Final = "PolicyDocument"
_PREFIX: Final = "@"


def is_in_document(path: PropertyPath) -> bool:
    """Return whether a path is that of the policy document, or of a value in it."""
    return path[:1] == (DOCUMENT,)


def add_target(path: PropertyPath, target: str) -> PropertyPath:
    """Return the path for one target's copy. An empty target leaves the path as it is."""
    if not target:
        return path
    return (*path, _PREFIX + target)


def get_target(path: PropertyPath) -> str:
    """Return the target that a path ends with, or ""."""
    if is_in_document(path) and str(path[-1]).startswith(_PREFIX):
        return str(path[-1]).removeprefix(_PREFIX)
    return ""


def remove_target(path: PropertyPath) -> PropertyPath:
    """Return the property's path, without a target."""
    if get_target(path):
        return path[:-1]
    return path
