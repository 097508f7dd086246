"""Find the custom resources that may have made a change. Only their handlers know what they do.

If a custom resource has a bucket's name in its properties, it is a possible author of changes to that bucket,
its target. It is not named if we know its API calls, as for the CDK's `AwsCustomResource`, and they cannot
explain a difference.

A custom resource can also manage infrastructure of its own, such as the CDK's EKS cluster. No scan compares
that, so reports name it. They do not name a helper, such as the custom resource that empties a bucket.
"""

import re
from collections import defaultdict
from functools import cached_property
from typing import Final

from driftwarden.compare.differ.sibling_values import list_owning_siblings, list_shared_lists
from driftwarden.compare.owners.sdk_values import updates_resource
from driftwarden.core.grouping import group_by
from driftwarden.core.model import ResourceState
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.resources.skipped import has_unknown_effects, should_read
from driftwarden.resources.spec.sdk_calls import SdkCall, list_sdk_calls
from driftwarden.scan.evaluate.mentions import StackNames, list_names

_READ_OPERATION: Final = re.compile(r"(?:admin|batch)?(?:get|list|describe|head)")
_UNWATCHED: Final = "this is a custom resource, so edits of what it manages are not found"


class CustomResources:
    """The custom resources of one stack whose effects are not known."""

    def __init__(self, context: ComparisonContext) -> None:
        self._context = context

    def describe(self, record: ResourceState) -> str:
        """Return a note about the custom resources whose properties name a resource, or ""."""
        authors = self._authors_by_target.get(record.logical_id, {})
        # An attachment, such as a bucket policy, has no name of its own. Use that of its target.
        if self._authors_by_target and not list_names(record):
            for name, others in self._authors_by_target.items():
                if self._context.siblings[name].physical_id == record.physical_id:
                    authors = authors | others
        names = sorted(
            name for name, author in authors.items() if not self._has_known_effects(author, record)
        )
        if not names:
            return ""
        return (
            f"custom resource {', '.join(names)} refers to {record.logical_id} and may have made this change"
        )

    def explain_skip(self, custom: ResourceState) -> str:
        """Return the reason to name a custom resource as not compared, or "" if it is only a helper.

        An `AwsCustomResource` is a helper if each call only reads, or addresses a resource that scans read.
        """
        if not has_unknown_effects(custom.resource_type):
            return ""
        calls = self._calls_by_resource.get(custom.logical_id)
        if calls and all(map(self._is_helper_call, calls)):
            return ""
        return _UNWATCHED

    def _is_helper_call(self, call: SdkCall) -> bool:
        if _READ_OPERATION.match(call.operation):
            return True
        records = (record for record in self._context.siblings.values() if should_read(record.resource_type))
        return any(updates_resource(call, record, self._context.region) for record in records)

    @cached_property
    def _calls_by_resource(self) -> dict[str, list[SdkCall]]:
        return group_by(list_sdk_calls(self._context), lambda call: call.record.logical_id)

    @cached_property
    def _authors_by_target(self) -> dict[str, dict[str, ResourceState]]:
        context = self._context
        names = StackNames(context.siblings, context.region, context.account_id or "")
        authors: defaultdict[str, dict[str, ResourceState]] = defaultdict(dict)
        for author in context.siblings.values():
            if has_unknown_effects(author.resource_type):
                inputs = {key: value for key, value in author.properties.items() if key != "ServiceToken"}
                for target in names.list_named(inputs, author):
                    authors[target.logical_id][author.logical_id] = author
        return authors

    def _has_known_effects(self, author: ResourceState, record: ResourceState) -> bool:
        """Return whether `author` only makes API calls that read, or that the comparison accounts for."""
        context = self._context
        calls = self._calls_by_resource.get(author.logical_id)
        if not calls:
            return False
        if all(
            _READ_OPERATION.match(call.operation) or updates_resource(call, record, context.region)
            for call in calls
        ):
            return True
        # The comparison also expects what the author adds to a list that several resources share.
        return any(
            author in list_owning_siblings(record, context, path) for path in list_shared_lists(record)
        )
