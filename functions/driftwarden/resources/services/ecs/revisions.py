"""Decides which task definition revision an ECS service runs, and which one its stack expects.

A stack update cannot change the revision of a service that CodeDeploy or an external controller releases. The
template therefore names only the family, or keeps naming an old revision, while the stack registers new
revisions for the controller to release. A template that names only a family leaves the revision to a pipeline
in the same way.
"""

from collections.abc import Iterable, Mapping
from datetime import UTC, datetime, timedelta
from typing import Any, Final, NamedTuple

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.core.property_paths import iter_strings
from driftwarden.resources.spec.controllers import ControlledValue, get_setting
from driftwarden.resources.spec.protocols import CheckedUpdate, ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.siblings import RecordLookup

DESCRIBE_REVISION: Final = Call("DescribeTaskDefinition", detects_deletion=False)
_DELETED_CODES: Final = ("ClientException: Unable to describe task definition",)
CODE_SOURCE: Final = "CodeSource"
"""A watched field. `scan/resource/releases.py` reads it only if the declared revision was deleted."""
_TASK_DEFINITION: Final = "AWS::ECS::TaskDefinition"
_TASK_SET: Final = "AWS::ECS::TaskSet"
_MAX_TERMINATION_WAIT: Final = timedelta(days=2)
"""How long CodeDeploy can keep the old task set of a release (BlueInstanceTerminationOption reference)."""
_RELEASE_OVERLAP: Final = timedelta(hours=1)
"""For this long after a stack update, a release of an earlier revision may be a late one or a rollback."""


class CodeSource(NamedTuple):
    """Where a revision's images come from, and as which roles its tasks run."""

    repositories: frozenset[str]
    roles: tuple[str, ...]

    def is_within(self, other: CodeSource) -> bool:
        """Return whether this revision has the other's roles, and no image from another repository."""
        return self.repositories <= other.repositories and self.roles == other.roles

    def to_fields(self) -> dict[str, Any]:
        """Return the form in which it is stored and reported."""
        task_role, execution_role = self.roles
        repositories = sorted(self.repositories)
        return {"Repositories": repositories, "TaskRole": task_role, "ExecutionRole": execution_role}


def check_active(update: CheckedUpdate) -> None:
    """Fail if a service's expected revision was deregistered or deleted, because UpdateService rejects it."""
    if update.is_unset("TaskDefinition"):
        return
    request = {"taskDefinition": update.get_desired("TaskDefinition")}
    response = update.call_read(DESCRIBE_REVISION.operation, request, not_configured_codes=_DELETED_CODES)
    if response is ABSENT or response.get("taskDefinition", {}).get("status", "ACTIVE") != "ACTIVE":
        raise UpdateFailed(
            "the expected task definition was deregistered, and ECS does not deploy such a revision. To "
            "register a new one, change the task definition in the template, then deploy"
        )


def read_code_source(context: ResourceRead, revision: str) -> CodeSource | None:
    """Describe a revision, or return None if it was deleted. Raises ReadError."""
    response = context.call(
        DESCRIBE_REVISION.operation,
        {"taskDefinition": revision},
        not_configured_codes=_DELETED_CODES,
    )
    if response is ABSENT:
        return None
    task = response.get("taskDefinition", {})
    images = (container.get("image", "") for container in task.get("containerDefinitions", ()))
    # A request can give a role by its name or its ARN.
    roles = (task.get(name, "").rpartition("/")[2] for name in ("taskRoleArn", "executionRoleArn"))
    return CodeSource(frozenset(map(get_repository, images)), tuple(roles))


def get_repository(image: str) -> str:
    """Return `registry:5000/web` for `registry:5000/web:7`, also if the image has a digest."""
    registry, separator, name = image.partition("@")[0].rpartition("/")
    return registry + separator + name.partition(":")[0]


def is_released_elsewhere(record: ResourceState) -> bool:
    """Return whether the template leaves the revision to CodeDeploy, another controller or a pipeline."""
    has_controller = get_setting(record, "DeploymentController.Type") in ("CODE_DEPLOY", "EXTERNAL")
    return has_controller or names_only_family(record)


def names_only_family(record: ResourceState) -> bool:
    """Return whether a service's template has a task definition without a revision, such as `web`."""
    declared = record.properties.get("TaskDefinition")
    return isinstance(declared, str) and declared.replace("-", "_").replace("_", "").isalnum()


def read_revision(context: ResourceRead) -> Any:
    """Return the revision of an unexpected task set, or else the service's own, which is the primary set's.

    The tasks of every set run with their revision's role, whether or not they get traffic.
    """
    return _find_unexpected_task_set(context).get("taskDefinition") or context.get("main.taskDefinition")


def read_release_time(context: ResourceRead) -> datetime | None:
    """Return when the task set of `read_revision` was created. The ECS controller has no task sets."""
    task_set = _find_unexpected_task_set(context) or find_primary(context.get("main.taskSets", []))
    return task_set.get("createdAt")


def find_primary(deployments: Iterable[Mapping[str, Any]]) -> Mapping[str, Any]:
    """Return the PRIMARY deployment or task set, or {}."""
    return next((item for item in deployments if item.get("status") == "PRIMARY"), {})


def runs_presumed_revision(context: ResourceRead) -> bool:
    """Return whether a task runs a revision that is no drift only because a release can explain it.

    That is the revision of a task set that a release has replaced, and an earlier one of the stack's own.
    """
    record = context.record
    task_sets = _list_running_task_sets(context.get("main.taskSets", []))
    running = [context.get("main.taskDefinition"), *(item.get("taskDefinition") for item in task_sets)]
    tasks = list(RecordLookup(context.siblings).find_by_type(_TASK_DEFINITION))
    current = [task.physical_id for task in _select_family(tasks, _split_revision(running[0])[0])]
    current = current or [record.properties.get("TaskDefinition", running[0])]
    is_current = set(map(_split_revision, running)) <= set(map(_split_revision, current))
    return is_released_elsewhere(record) and not is_current


def _find_unexpected_task_set(context: ResourceRead) -> Mapping[str, Any]:
    """Return the newest other task set whose revision would be drift in the primary one, or {}."""
    others = _list_other_task_sets(context.get("main.taskSets", []))
    if not others:
        return {}
    record = context.record
    stack = RecordLookup(context.siblings)
    declared = record.properties.get("TaskDefinition", ABSENT)
    known = [context.get("main.taskDefinition"), declared]
    known += (item.properties.get("TaskDefinition") for item in stack.find_by_type(_TASK_SET))
    tasks = list(stack.find_by_type(_TASK_DEFINITION))
    for task_set in others:
        revision = task_set.get("taskDefinition", "")
        expected = record.baseline.get("TaskDefinition", declared)
        is_own = _expect_revision(tasks, declared, expected, revision, task_set.get("createdAt")) == revision
        if not (is_own or _split_revision(revision) in map(_split_revision, known)):
            return task_set
    return {}


def _list_running_task_sets(task_sets: list[Mapping[str, Any]]) -> list[Mapping[str, Any]]:
    """List the sets that run tasks, newest first, without the primary one."""
    counts = ("computedDesiredCount", "pendingCount", "runningCount")
    running = [
        item
        for item in task_sets
        if item.get("status") == "ACTIVE" and any(item.get(key, 1) for key in counts)
    ]
    return sorted(running, key=_get_age_order, reverse=True)


def _list_other_task_sets(task_sets: list[Mapping[str, Any]]) -> list[Mapping[str, Any]]:
    """Like `_list_running_task_sets`, but without the set that the primary one has just replaced."""
    primary = find_primary(task_sets)
    running = _list_running_task_sets(task_sets)
    now = datetime.now(UTC)
    if primary and now - primary.get("updatedAt", primary.get("createdAt", now)) <= _MAX_TERMINATION_WAIT:
        replaced = next((item for item in running if _get_age_order(item) < _get_age_order(primary)), None)
        return [item for item in running if item is not replaced]
    return running


def _get_age_order(task_set: Mapping[str, Any]) -> tuple[datetime, int]:
    created_at = task_set.get("createdAt", datetime.min.replace(tzinfo=UTC))
    return created_at, _split_revision(task_set.get("taskDefinition"))[1]


def resolve_revision(value: ControlledValue) -> Any:
    """Return the revision to expect in a service whose stack does not release it."""
    if not is_released_elsewhere(value.record):
        return value.expected
    family, number = _split_revision(value.expected)
    tasks = list(value.stack.find_by_type(_TASK_DEFINITION))
    has_changed = bool(number) and (family, number) != _split_revision(value.actual)
    if has_changed and names_only_family(value.record) and not _select_family(tasks, family):
        tasks = list(value.other_stacks.find_by_type(_TASK_DEFINITION))
    return _expect_revision(tasks, value.declared, value.expected, value.actual, value.record.released_at)


def _expect_revision(
    tasks: list[ResourceState], declared: Any, expected: Any, actual: Any, released_at: datetime | None
) -> Any:
    """Return `actual` if it is between the declared revision and the stack's latest, and else the latest.

    The release of the stack's latest revision can come much later, or be rolled back. Both leave the earlier
    task set in place, whereas a return to an earlier revision creates a new task set.
    """
    family, declared_number = _split_revision(declared)
    live_family, live_number = _split_revision(actual)
    if declared is ABSENT:
        family = live_family if expected is ABSENT else _split_revision(expected)[0]
    own = _select_family(tasks, family)
    if not own or live_family != family:
        return expected

    # With cdkd, `expected` is the revision that ran when the service was last deployed.
    revisions = [task.physical_id for task in own]
    latest = max(expected, *revisions, key=lambda revision: _split_revision(revision)[1])
    is_return = actual not in revisions and all(
        released_at and task.deployed_at and task.deployed_at + _RELEASE_OVERLAP <= released_at
        for task in own
    )
    if declared_number <= live_number <= _split_revision(latest)[1] and not is_return:
        return actual
    return latest


def _select_family(tasks: list[ResourceState], family: str) -> list[ResourceState]:
    return [task for task in tasks if _split_revision(task.physical_id)[0] == family]


def _split_revision(task_definition: Any) -> tuple[str, int]:
    """Return `("web", 7)` for `web:7` or its ARN, and `("web", 0)` for the family `web`."""
    family, _, number = str(task_definition).rpartition("/")[2].partition(":")
    if number.isdecimal():
        return family, int(number)
    return family, 0


def is_from_task_set(name: str, value: ControlledValue) -> bool:
    """Match an undeclared property that the service shows because one of the stack's task sets has it.

    DescribeServices returns the settings of the primary task set (ECS Developer Guide, "External
    deployment"). CloudFormation's blue/green hook declares them only there.
    """
    if value.declared is not ABSENT or get_setting(value.record, "DeploymentController.Type") != "EXTERNAL":
        return False
    service = value.record.physical_id.partition("|")[0].rpartition("/")[2]
    live = set(iter_strings(value.actual)) - {"DISABLED"}  # The default of `AssignPublicIp`.
    for task_set in value.stack.find_by_type(_TASK_SET):
        declared = task_set.properties.get(name, ABSENT)
        is_chosen_by_ecs = isinstance(value.actual, str) and declared in (ABSENT, "LATEST")
        is_own = str(task_set.properties.get("Service")).partition("|")[0].rpartition("/")[2] == service
        if is_own and (is_chosen_by_ecs or live.issubset(iter_strings(declared))):
            return True
    return False
