"""Finds who released a revision, such as the ECS task definition `web:7`, and who registered it.

The registration, the deployment and the scan that first shows the revision can be weeks apart. A busy account
has too many writes in that time to read them all, so each of these calls is looked up by its event name.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Final, TypeAlias

from driftwarden.cloudtrail.attribution.effects import Effect
from driftwarden.cloudtrail.attribution.events import parse_write_event
from driftwarden.cloudtrail.attribution.operations import (
    TrailRecord,
    get_field,
    get_operation_name,
    is_invoked_by,
)
from driftwarden.cloudtrail.attribution.registrations import ResourceRevision, find_revision
from driftwarden.cloudtrail.attribution.written_values import get_declaration_or_empty
from driftwarden.cloudtrail.event_history import EVENT_RETENTION, EventHistory
from driftwarden.core.formatting.timestamps import (
    Window,
    format_optional_timestamp,
    format_timestamp,
    shift_timestamp,
)
from driftwarden.core.model import PropertyPath, ResourceState, StackState
from driftwarden.findings.model.author import AuthorQuery

RatedRecord: TypeAlias = tuple[TrailRecord, Effect]

_MAX_DEPLOYMENT: Final = timedelta(days=3)
"""CodeDeploy can wait two days before it reroutes traffic (DeploymentReadyOption reference)."""
_SETS_VALUE: Final = (Effect.SAME_VALUE, Effect.OTHER_VALUE)


@dataclass(frozen=True, kw_only=True)
class ReleaseSearch:
    """The search for the author of one property whose value is a revision.

    Attributes:
        window: The time since the last scan, or since the last stack update if there was no scan.
        rate: Returns what a record did to the property.
        may_be_older: Whether the release can precede the window, because no change event shows one in it.
    """

    events: EventHistory
    state: StackState
    resource: ResourceState
    path: PropertyPath
    query: AuthorQuery
    window: Window
    rate: Callable[[TrailRecord], Effect]
    may_be_older: bool

    def list_writes(
        self, trail_records: Sequence[TrailRecord], *, is_complete: bool
    ) -> tuple[list[RatedRecord], bool]:
        """Return the calls that chose the revision or its content, and whether none can be missing.

        Args:
            trail_records: The writes in the window that were read so far.
            is_complete: Whether those are all.

        Raises:
            EventHistoryError: A request failed, or the lookup was postponed.
        """
        searched_from = self.window[0]
        if not is_complete:
            calls, searched_from = self._list_selections(self.window)
            trail_records = [*trail_records, *(call for call in calls if call not in trail_records)]
        writes = self._rate_all(trail_records)
        is_complete = searched_from <= self.window[0]
        if self.may_be_older and is_complete and all(effect not in _SETS_VALUE for _, effect in writes):
            writes += self._find_earlier_release()

        declaration = get_declaration_or_empty(self.resource.resource_type)
        selections = [record for record, effect in writes if effect is Effect.SAME_VALUE]
        revisions = (find_revision(record, declaration, self.path) for record in selections)
        revision = next(filter(None, revisions), None)
        if revision is None or self._is_return_to_stack(revision):
            return writes, is_complete

        own, registrations, has_registration = self._list_registrations(revision, selections)
        # Nobody can have deployed a revision before it was registered.
        is_complete = is_complete or (own is not None and searched_from <= _get_time(own))
        # CodeDeploy releases what it is given, so its own role is the author only if nobody else is known.
        if revision.is_from_codedeploy and (author := self._find_other_deployer(selections, own) or own):
            writes = [write for write in writes if not _is_from_codedeploy(write[0])]
            writes.append((author, Effect.SAME_VALUE))
        writes += [(record, Effect.INDIRECT) for record in registrations]
        return writes, is_complete and has_registration

    def _rate_all(self, trail_records: Sequence[TrailRecord]) -> list[RatedRecord]:
        writes = []
        for record in trail_records:
            effect = self.rate(record)
            if effect is Effect.UNRELATED or (
                effect is not Effect.SAME_VALUE and _is_from_codedeploy(record)
            ):
                continue
            if effect is Effect.OTHER_VALUE and get_operation_name(record) == "CreateTaskSet":
                effect = Effect.INDIRECT  # A new task set runs beside the others, and replaces none.
            writes.append((record, effect))
        return writes

    def _list_selections(self, window: Window) -> tuple[list[TrailRecord], str]:
        """Return the calls that can select a revision of any resource, and since when none is missing."""
        declaration = get_declaration_or_empty(self.resource.resource_type)
        operations = [item.operation for item in declaration.logged_values if (item.path,) == self.path]
        found = [self._list_calls(operation, window) for operation in operations]
        return [record for records, _ in found for record in records], max(start for _, start in found)

    def _find_earlier_release(self) -> list[RatedRecord]:
        """Return the last release before the window, if that selected the live revision.

        The revision is then older than the last scan. That scan may have seen a release that was since rolled
        back, or may have been made by a version that did not compare the revision.
        """
        start = self.window[0]
        calls, searched_from = self._list_selections((shift_timestamp(start, -EVENT_RETENTION), start))
        # CodeDeploy's releases of other revisions count here: they show that this one was replaced.
        rated = [(record, self.rate(record)) for record in calls if _get_time(record) >= searched_from]
        releases = [
            (record, effect)
            for record, effect in rated
            if effect is Effect.SAME_VALUE
            or (effect is Effect.OTHER_VALUE and get_operation_name(record) != "CreateTaskSet")
        ]
        last = max(releases, key=lambda write: _get_time(write[0]), default=None)
        if last and last[1] is Effect.SAME_VALUE:
            return [last]
        return []

    def _is_return_to_stack(self, revision: ResourceRevision) -> bool:
        """Return whether CodeDeploy released the stack's own revision, whose registration was no edit."""
        ids = (record.physical_id for record in self.state.records.values())
        return revision.is_from_codedeploy and revision.name in ids

    def _list_registrations(
        self, revision: ResourceRevision, selections: Sequence[TrailRecord]
    ) -> tuple[TrailRecord | None, list[TrailRecord], bool]:
        """Return a revision's registration, all that may have chosen its content, and whether it is settled.

        Registrations of revisions that no scan has shown count too, because a script may have copied one. A
        skipped revision is common, so an unfinished search for those does not put the author in doubt.
        """
        operation, _ = revision.registered_by
        after = format_optional_timestamp(self.query.after)
        if self.query.skipped_after and after:
            after = min(after, format_timestamp(self.query.skipped_after))
        start, end = self.window
        recent, searched_from = self._list_calls(operation, (min(start, after or start), end))
        earlier = revision.list_earlier_registrations(item for item in recent if _get_time(item) > after)

        own = revision.find_registration(recent)
        is_settled = searched_from <= start
        is_before_window = min(map(_get_time, selections)) < start
        if own is None and (revision.is_implicit or revision.is_from_codedeploy or is_before_window):
            # No scan shows a revision that nothing runs yet, so it can be older than the last scan.
            retained = (shift_timestamp(end, -EVENT_RETENTION), end)
            older, searched_from = self.events.list_calls(
                operation, self.state.ref.region, retained, until=revision.is_registration, name=revision.name
            )
            own = revision.find_registration(older)
            is_settled = searched_from <= retained[0]
        if own is None:
            return None, earlier, is_settled
        return own, [own, *earlier], True

    def _find_other_deployer(
        self, selections: Sequence[TrailRecord], registration: TrailRecord | None
    ) -> TrailRecord | None:
        """Return the call that started CodeDeploy's deployment, unless the revision's registrar made it."""
        release = max(selections, key=_get_time)
        end = shift_timestamp(_get_time(release) or self.window[1])
        start = shift_timestamp(end, -_MAX_DEPLOYMENT)
        if registration:
            start = max(start, _get_time(registration))

        def is_own_deployment(record: TrailRecord) -> bool:
            return self._is_deployment_of(record, release)

        calls, _ = self.events.list_calls(
            "CreateDeployment", self.state.ref.region, (start, end), until=is_own_deployment
        )
        deployment = max(filter(is_own_deployment, calls), key=_get_time, default=None)
        if deployment is None or _is_from_codedeploy(deployment):  # The latter is an automatic rollback.
            return None
        if registration and self._identify(registration) == self._identify(deployment):
            return None
        return deployment

    def _is_deployment_of(self, deployment: TrailRecord, release: TrailRecord) -> bool:
        """Match by the deployment's id, which is the task set's `externalId` (TaskSet reference).

        A record without that id is matched by the deployment group, if that is named after the service.
        """
        if deployment_id := get_field(release, "responseElements", "taskSet", "externalId"):
            return get_field(deployment, "responseElements", "deploymentId") == deployment_id
        group = get_field(deployment, "requestParameters", "deploymentGroupName")
        return group == get_field(release, "requestParameters", "service").rpartition("/")[2]

    def _identify(self, trail_record: TrailRecord) -> str:
        return parse_write_event(trail_record).to_writer(self.events.clients.account_id, str).key

    def _list_calls(self, operation: str, window: Window) -> tuple[list[TrailRecord], str]:
        return self.events.list_calls(operation, self.state.ref.region, window)


def _is_from_codedeploy(trail_record: TrailRecord) -> bool:
    return is_invoked_by(trail_record, "codedeploy")


def _get_time(trail_record: TrailRecord) -> str:
    return get_field(trail_record, "eventTime")
