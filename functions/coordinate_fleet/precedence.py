"""Assigns a stack that several tables of the configuration select to one of them."""

from collections.abc import Iterable

from driftwarden.core.stacks import SourceKind, StackId, StackRef
from driftwarden.fleet.discovery.sources import StateSource


class Precedence:
    """The stacks that a fleet skips, because their own scanner or a preceding fleet scans them.

    Args:
        listed: The `[[stacks]]` tables, each as `{account}/{region}/{qualified name}`. The account is empty
            for the deployment's own.
        preceding: The state sources of the preceding fleets, each with a role ARN.
        own_account: The deployment's account id.
    """

    def __init__(self, listed: Iterable[str], preceding: Iterable[StateSource], own_account: str) -> None:
        self._listed = {
            StackId.from_ref(StackRef.from_qualified_name(name, region), account or own_account)
            for account, region, name in (key.split("/") for key in listed)
        }
        self._preceding: dict[tuple[str, ...], list[StateSource]] = {}
        for source in preceding:
            location = _get_location(source.account, source.kind, source.state_bucket, source.state_prefix)
            self._preceding.setdefault(location, []).append(source)

    def skips(self, stack: StackId, bucket: str | None, prefix: str) -> bool:
        """Return whether to skip a stack that was found in the given state bucket, or in CloudFormation."""
        # The scanner of a listed stack also scans the stacks that are nested in it.
        is_listed = not self._listed.isdisjoint(stack.with_ancestors)
        sources = self._preceding.get(_get_location(stack.account, stack.source, bucket, prefix), [])
        return is_listed or any(source.includes(stack.ref) for source in sources)


def _get_location(account: str, kind: SourceKind, bucket: str | None, prefix: str) -> tuple[str, ...]:
    if kind == SourceKind.CDKD:
        return account, bucket or f"cdkd-state-{account}", prefix
    return (account,)
