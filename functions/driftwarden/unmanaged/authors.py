"""Finds who created an unmanaged resource, and who gave it a critical value."""

from dataclasses import dataclass, replace
from datetime import timedelta

from driftwarden.cloudtrail.attribution.author_finder import AuthorFinder
from driftwarden.core.findings import Finding
from driftwarden.core.formatting.timestamps import parse_timestamp
from driftwarden.core.unmanaged import UNMANAGED_PATH
from driftwarden.findings.model.author import Author, AuthorState
from driftwarden.unmanaged.rating import Resources
from driftwarden.unmanaged.watchlist import UnmanagedResource


@dataclass(frozen=True, kw_only=True)
class UnmanagedAuthorFinder(AuthorFinder):
    """The authors in a placeholder stack. `resources` are as they were before the scan."""

    resources: Resources

    def find(self, finding: Finding) -> Author:
        """Look up a critical value as for any stack, because someone else may have set it later."""
        resource = self.resources[finding.logical_id]
        if finding.path == (UNMANAGED_PATH,):
            return _describe_creator(resource)

        finder = self
        if not resource.is_rated:
            # No earlier scan has read this resource, so the search starts just before its creation.
            start = parse_timestamp(resource.since) - timedelta(seconds=1)
            history = self.history.model_copy(update={"read_at": {finding.logical_id: start}})
            finder = replace(self, history=history)
        return _credit_creator(AuthorFinder.find(finder, finding), resource)


def _credit_creator(author: Author, resource: UnmanagedResource) -> Author:
    """A creation can set any property. The author keeps its query, so a late record can still correct it."""
    creator = resource.creator
    if creator is None:
        return author
    if not author.identities and not resource.is_rated:
        return replace(author, identities=(creator,))
    if [(writer.key, writer.certainty) for writer in author.identities] == [(creator.key, "resource only")]:
        return replace(author, identities=(replace(author.identities[0], certainty="operation"),))
    return author


def _describe_creator(resource: UnmanagedResource) -> Author:
    if resource.creator is None:
        return Author(
            state=AuthorState.UNCONFIRMED,
            doubt="Driftwarden did not see the resource's creation in CloudTrail",
        )
    creator = replace(resource.creator, certainty="exact")
    if creator.is_tool:
        return Author(state=AuthorState.CONFIRMED, role=creator.role, identities=(creator,))
    return Author(
        state=AuthorState.UNCONFIRMED, identities=(creator,), doubt="the caller is not an automated role"
    )
