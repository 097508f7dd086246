"""Creates, updates and deletes a CloudFormation stack, shows the progress, and explains a failure."""

import uuid
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from itertools import takewhile
from typing import Any, Final

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import DriftwardenError
from driftwarden.state.cloudformation.api import Item, is_missing_stack
from driftwarden.storage.s3 import AWS_ERRORS
from scripts.polling import poll

_TIMEOUT_SECONDS: Final = 3600
_CAPABILITIES: Final = ["CAPABILITY_NAMED_IAM"]


class StackFailed(DriftwardenError):
    """A stack operation failed. The message has the first failed resource and AWS's reason."""


def _is_busy(status: str) -> bool:
    """Return whether an operation is running. In REVIEW_IN_PROGRESS, a stack only waits for a change set."""
    return status.endswith("_IN_PROGRESS") and status != "REVIEW_IN_PROGRESS"


@dataclass(frozen=True, slots=True)
class Stack:
    """A stack in the default region of `clients`, which need not exist.

    Each operation waits until it has ended, including any rollback. It raises StackFailed if it did not
    succeed, and botocore's errors if a request failed.
    """

    clients: Clients
    name: str
    log: Callable[[str], None]

    def describe(self) -> Item | None:
        """Return the `Stack` structure, or None if there is no such stack."""
        try:
            stack: Item = self._client.describe_stacks(StackName=self.name)["Stacks"][0]
        except AWS_ERRORS as error:
            if is_missing_stack(error):
                return None
            raise
        if stack["StackStatus"] == "DELETE_COMPLETE":
            return None
        return stack

    def list_resources(self) -> list[Item]:
        """Return a `StackResourceSummary` for each resource."""
        pages = self.clients.get_paginator("cloudformation", "list_stack_resources")
        return list(pages.paginate(StackName=self.name).search("StackResourceSummaries"))

    def fetch_physical_ids(self) -> dict[str, str]:
        """Return the physical ids by logical id."""
        return {row["LogicalResourceId"]: row["PhysicalResourceId"] for row in self.list_resources()}

    def read_outputs(self) -> dict[str, str]:
        """Return the values of the outputs by name."""
        outputs = (self.describe() or {}).get("Outputs", ())
        return {item["OutputKey"]: item["OutputValue"] for item in outputs}

    def read_status(self, stack_id: str) -> str:
        """Return the status, given an id or a name. Only its id finds a stack that has been deleted."""
        return str(self._client.describe_stacks(StackName=stack_id)["Stacks"][0]["StackStatus"])

    def list_events(self) -> list[Item]:
        """Return each `StackEvent`, oldest first."""
        return self._list_events(self.name, after="")

    def create(self, parameters: Mapping[str, str], **template: str) -> None:
        """Create the stack from a `TemplateBody`."""
        response = self._client.create_stack(**self._build_request(parameters), **template)
        self._follow(response["StackId"], "", "CREATE_COMPLETE")

    def update(self, parameters: Mapping[str, str], **template: str | bool) -> None:
        """Update the stack from a `TemplateBody`, or with `UsePreviousTemplate`."""
        with self.updating(parameters, **template):
            pass

    @contextmanager
    def updating(self, parameters: Mapping[str, str], **template: str | bool) -> Iterator[None]:
        """Like `update`, but run the `with` block as soon as the update has started."""
        last = self._read_last_event()
        self._client.update_stack(**self._build_request(parameters), **template)
        yield
        self._follow(last["StackId"], last["EventId"], "UPDATE_COMPLETE")

    def check_created(self) -> None:
        """Raise StackFailed if the stack exists, but its creation did not succeed."""
        stack = self.describe()
        if stack and stack["StackStatus"] != "CREATE_COMPLETE":
            cause = self._explain_failure(stack["StackId"], self.list_events())
            raise StackFailed(f"Stack {self.name} is {stack['StackStatus']}. {cause}")

    def create_by_import(self, template: str, resources: Sequence[Item]) -> None:
        """Create the stack from existing resources, each given as a `ResourceToImport`."""
        names = {"StackName": self.name, "ChangeSetName": "import"}
        self._client.create_change_set(
            **names, ChangeSetType="IMPORT", TemplateBody=template, ResourcesToImport=resources
        )
        poll(
            lambda: self._client.describe_change_set(**names)["Status"] in ("CREATE_COMPLETE", "FAILED"), 300
        )
        change_set = self._client.describe_change_set(**names)
        if change_set["Status"] != "CREATE_COMPLETE":
            raise StackFailed(f"The import into {self.name} failed: {change_set.get('StatusReason')}")
        last = self._read_last_event()
        self._client.execute_change_set(**names)
        self._follow(last["StackId"], last["EventId"], "IMPORT_COMPLETE")

    def delete(self, retained: Sequence[str] = ()) -> None:
        """Delete the stack. After a failed deletion, `retained` can name logical ids to leave behind."""
        last = self._read_last_event()
        options = {}
        if retained:
            options["RetainResources"] = retained
        self._client.delete_stack(StackName=last["StackId"], **options)
        self._follow(last["StackId"], last["EventId"], "DELETE_COMPLETE")

    def wait_until_idle(self) -> Item | None:
        """Wait for any running operation, and return like `describe`."""
        stack = self.describe()
        if stack and _is_busy(stack["StackStatus"]):
            self.log(f"Waiting for {self.name}, which is {stack['StackStatus']} ...")
            poll(lambda: not _is_busy(self.read_status(stack["StackId"])), _TIMEOUT_SECONDS)
        return self.describe()

    @property
    def _client(self) -> Any:
        return self.clients.retrying_client("cloudformation")

    def _build_request(self, parameters: Mapping[str, str]) -> dict[str, Any]:
        return {
            "StackName": self.name,
            "Parameters": [
                {"ParameterKey": key, "ParameterValue": value} for key, value in parameters.items()
            ],
            "Capabilities": _CAPABILITIES,
            # Lets CloudFormation recognize a retry of this request.
            "ClientRequestToken": f"driftwarden-{uuid.uuid4()}",
        }

    def _read_last_event(self) -> Item:
        event: Item = self._client.describe_stack_events(StackName=self.name)["StackEvents"][0]
        return event

    def _list_events(self, stack: str, after: str) -> list[Item]:
        pages = self.clients.get_paginator("cloudformation", "describe_stack_events").paginate(
            StackName=stack
        )
        newest_first = list(takewhile(lambda event: event["EventId"] != after, pages.search("StackEvents")))
        return newest_first[::-1]

    def _follow(self, stack_id: str, last_event_id: str, expected: str) -> None:
        """Print the progress of the operation whose events follow the given one, until it has ended."""
        events: list[Item] = []
        status = ""

        def has_ended() -> bool:
            nonlocal status, last_event_id
            status = self.read_status(stack_id)
            # Until the operation has an event, the status can still be that of the previous one.
            is_final = status == "DELETE_COMPLETE" or (bool(events) and not status.endswith("_IN_PROGRESS"))
            new = self._list_events(stack_id, after=last_event_id)
            if new:
                last_event_id = new[-1]["EventId"]
            for line in _format_progress(events, new):
                self.log(line)
            events.extend(new)
            return is_final

        if not poll(has_ended, _TIMEOUT_SECONDS):
            raise StackFailed(
                f"Stack {self.name} is still {status} after an hour. Check it in CloudFormation."
            )
        if status != expected:
            raise StackFailed(f"Stack {self.name} is {status}. {self._explain_failure(stack_id, events)}")

    def _explain_failure(self, stack_id: str, events: Sequence[Item]) -> str:
        if failure := _find_first_failure(events):
            return f"The first resource that failed: {_format_failure(failure, 'ResourceStatusReason')}"

        reasons = []
        for event in events:
            reason = event.get("ResourceStatusReason")
            if reason and reason != "User Initiated":
                reasons.append(reason)

        # Only DescribeEvents has the findings of the validation that precedes the first resource.
        with suppress(*AWS_ERRORS):
            response = self._client.describe_events(StackName=stack_id, Filters={"FailedEvents": True})
            for event in response.get("OperationEvents", ()):
                if event.get("ValidationStatusReason") and event["Timestamp"] >= events[0]["Timestamp"]:
                    reasons.append(_format_failure(event, "ValidationStatusReason"))
        return " ".join(dict.fromkeys(reasons)) or "AWS gave no reason."


def _is_stack_event(event: Item) -> bool:
    return bool(event.get("PhysicalResourceId") == event["StackId"])


def _find_first_failure(events: Sequence[Item]) -> Item | None:
    """When a resource fails, CloudFormation cancels the others, and their events can come first."""
    failures = [
        event
        for event in events
        if event.get("ResourceStatus", "").endswith("_FAILED") and not _is_stack_event(event)
    ]
    for failure in failures:
        if not failure.get("ResourceStatusReason", "").endswith(" cancelled"):
            return failure
    if failures:
        return failures[0]
    return None


def _format_failure(event: Item, reason_field: str) -> str:
    reason = event.get(reason_field, "AWS gave no reason.")
    return f"{event.get('LogicalResourceId')} ({event.get('ResourceType')}): {reason}"


def _format_progress(earlier: Sequence[Item], new: Sequence[Item]) -> list[str]:
    """Return a count of the finished resources, the first failure, and each new status of the stack."""

    def count_finished(events: Sequence[Item]) -> int:
        finished = (e for e in events if e.get("ResourceStatus", "").endswith("_COMPLETE"))
        return len({event["LogicalResourceId"] for event in finished if not _is_stack_event(event)})

    lines = [f"{event['StackName']}: {event['ResourceStatus']}" for event in new if _is_stack_event(event)]
    # The start of the operation precedes its resources.
    position = 0 if earlier else 1
    failure = _find_first_failure(new)
    if failure and not _find_first_failure(earlier):
        lines.insert(position, f"  Failed: {_format_failure(failure, 'ResourceStatusReason')}")
    if (count := count_finished([*earlier, *new])) > count_finished(earlier):
        lines.insert(position, f"  Resources done: {count}")
    return list(dict.fromkeys(lines))
