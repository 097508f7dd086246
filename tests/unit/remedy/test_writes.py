"""Execution of declared writes: request contents, retries and errors."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest
from botocore.exceptions import ConnectionClosedError, ParamValidationError

from driftwarden.errors import UpdateFailed
from driftwarden.model import ABSENT
from driftwarden.remedy.writes import unwritable
from driftwarden.resources.contexts import Update
from driftwarden.resources.convert import number
from driftwarden.resources.spec import By, Call, Items, Prop, ResourceType, Tags, Write
from tests.unit.remedy.conftest import Requests, Sent

URL = "https://queue"


def queue(*writes: Any, properties: dict[str, Prop] | None = None, **more: Any) -> ResourceType:
    """Build a fake type on SQS operations. Its default properties use the first write."""
    first = writes[0] if writes else ()
    made = {"Delay": Prop(number, write=first), "Policy": Prop(dict), "Size": Prop(number, write=first)}
    return ResourceType(
        name="AWS::SQS::Queue",
        service="sqs",
        calls=(Call("GetQueueAttributes", {"QueueUrl": "{id}"}, at="Attributes"),),
        properties=made | (properties or {}),
        writes=writes,
        **more,
    )


def patch(**more: Any) -> Write:
    return Write("SetQueueAttributes", {"QueueUrl": "{id}"}, under="Attributes", **more)


def unset_to(value: object) -> ResourceType:
    write = patch()
    return queue(write, properties={"Delay": Prop(number, write=write, unset=value)})


def removed() -> ResourceType:
    write, delete = patch(), Write("PurgeQueue", {"QueueUrl": "{id}"})
    return queue(write, delete, properties={"Delay": Prop(number, write=write, remove=delete)})


def attributes(requests: Requests) -> list[dict[str, str]]:
    return [params["Attributes"] for _, params in requests]


def test_patch_sends_only_drifted_values_serialized(sent: Sent) -> None:
    made = sent(queue(patch()), URL, live={"Delay": 5, "Size": 9}, desired={"Delay": 1})
    assert made == [("SetQueueAttributes", {"QueueUrl": URL, "Attributes": {"Delay": "1"}})]


def test_whole_write_includes_live_values(sent: Sent) -> None:
    made = sent(queue(patch(style="whole")), URL, live={"Delay": 5, "Size": 9}, desired={"Delay": 1})
    assert attributes(made) == [{"Delay": "1", "Size": "9"}]


def test_a_whole_write_leaves_out_what_was_not_set(sent: Sent) -> None:
    made = sent(queue(patch(style="whole")), URL, live={"Delay": 5, "Size": ""}, desired={"Delay": 1})
    assert attributes(made) == [{"Delay": "1"}]


def test_each_makes_one_request_per_drifted_property(sent: Sent) -> None:
    made = sent(
        queue(patch(style="each")), URL, live={"Delay": 5, "Size": 9}, desired={"Delay": 1, "Size": 2}
    )
    assert attributes(made) == [{"Delay": "1"}, {"Size": "2"}]


def test_write_without_drift_is_skipped(sent: Sent) -> None:
    assert sent(queue(patch(style="whole")), URL, live={"Delay": 5, "Policy": 1}, desired={"Policy": 2}) == []


@pytest.mark.parametrize("nothing", ["", None, [], {}])
def test_empty_value_is_sent_as_the_unset_value(sent: Sent, nothing: object) -> None:
    made = sent(unset_to(30), URL, live={"Delay": 5}, desired={"Delay": nothing})
    assert attributes(made) == [{"Delay": "30"}]


def test_empty_value_without_an_unset_value_is_not_sent(sent: Sent) -> None:
    assert sent(queue(patch()), URL, live={"Delay": 5}, desired={"Delay": ""}) == []


@pytest.mark.parametrize(
    ("prop", "value"),
    [
        (Prop(default=30, empty=0), 30),
        (Prop(empty=0), 0),
        (Prop(empty=0, unset=7), 7),
        (Prop(default=30, unset=ABSENT), ABSENT),
        (Prop(empty=0, remove=Write("PurgeQueue")), ABSENT),
        (Prop(), ABSENT),
    ],
)
def test_unset_value_precedence(prop: Prop, value: object) -> None:
    assert prop.when_unset == value


def test_a_check_stops_a_request_before_it_is_made(
    sent: Sent, requests: tuple[Requests, dict[str, Any]]
) -> None:
    def refuse(update: Update) -> None:
        raise UpdateFailed("not now")

    with pytest.raises(UpdateFailed, match="not now"):
        sent(queue(patch(check=refuse)), URL, live={"Delay": 5}, desired={"Delay": 1})
    assert requests[0] == []
    assert sent(queue(patch(check=refuse)), URL, live={"Policy": 5}, desired={"Policy": 1}) == []


def test_zero_and_false_are_values(sent: Sent) -> None:
    made = sent(unset_to(30), URL, live={"Delay": 5}, desired={"Delay": 0})
    assert attributes(made) == [{"Delay": "0"}]


def test_unsetting_uses_only_the_delete_call(sent: Sent) -> None:
    assert sent(removed(), URL, live={"Delay": 5}, desired={"Delay": None}) == [
        ("PurgeQueue", {"QueueUrl": URL})
    ]


def test_setting_a_value_skips_the_delete_call(sent: Sent) -> None:
    made = sent(removed(), URL, live={"Delay": 5}, desired={"Delay": 4})
    assert [operation for operation, _ in made] == ["SetQueueAttributes"]


def test_braces_in_a_value_are_not_expanded(sent: Sent) -> None:
    write = patch()
    policy = {"Policy": Prop(write=write)}
    made = sent(
        queue(write, properties=policy), URL, live={"Policy": "a"}, desired={"Policy": "{id} {main.X}"}
    )
    assert attributes(made) == [{"Policy": "{id} {main.X}"}]


def test_a_part_of_a_block_counts_as_drifted_only_when_it_differs(sent: Sent) -> None:
    write = patch()
    parts = {f"Policy.{name}": Prop(write=write, to=f"Attributes.{name}") for name in "AB"}
    made = sent(
        queue(write, properties=parts),
        URL,
        live={"Policy": {"A": "1", "B": "2"}},
        desired={"Policy": {"A": "1", "B": "3"}},
    )
    assert attributes(made) == [{"B": "3"}]


def test_tags_that_services_wrote_are_neither_added_nor_removed(sent: Sent) -> None:
    tags = Tags(
        "TagQueue", "UntagQueue", {"QueueUrl": "{id}"}, pairs=lambda t: {x["Key"]: x["Value"] for x in t}
    )
    live = [{"Key": "aws:cloudformation:x", "Value": "1"}, {"Key": "AmazonECSManaged", "Value": ""}]
    spec = queue(tags, properties={"Tags": Prop(write=tags)})
    assert sent(spec, URL, live={"Tags": live}, desired={"Tags": []}) == []
    assert sent(spec, URL, live={"Tags": []}, desired={"Tags": live}) == []


def test_a_function_runs_only_for_its_own_properties(sent: Sent) -> None:
    def purge(update: Update) -> None:
        update.call("PurgeQueue", {"QueueUrl": update.id})

    own = By(purge, ("PurgeQueue",))
    spec = queue(own, properties={"Delay": Prop(number), "Policy": Prop(write=own)})
    assert sent(spec, URL, live={"Delay": 1}, desired={"Delay": 2}) == []
    assert sent(spec, URL, live={"Policy": 1}, desired={"Policy": 2}) == [("PurgeQueue", {"QueueUrl": URL})]


GROUPS = Items("AddUserToGroup", "RemoveUserFromGroup", {"UserName": "{id}"}, at="GroupName")


def with_list(service: str, items: Items) -> ResourceType:
    properties = {"List": Prop(write=items)}
    return ResourceType(name="AWS::Made::Up", service=service, properties=properties, writes=(items,))


def changed(sent: Sent, spec: ResourceType, live: list[Any], desired: list[Any], **more: Any) -> Requests:
    return sent(spec, "it", live={"List": live}, desired={"List": desired}, **more)


def test_elements_are_added_before_others_are_removed(sent: Sent) -> None:
    assert changed(sent, with_list("iam", GROUPS), ["a", "b"], ["b", "c"]) == [
        ("AddUserToGroup", {"UserName": "it", "GroupName": "c"}),
        ("RemoveUserFromGroup", {"UserName": "it", "GroupName": "a"}),
    ]


BALANCERS = Items(
    "AttachLoadBalancers",
    "DetachLoadBalancers",
    {"AutoScalingGroupName": "{id}"},
    at="LoadBalancerNames",
    many=True,
)


def test_one_request_may_take_many_elements(sent: Sent) -> None:
    group = {"AutoScalingGroupName": "it"}
    assert changed(sent, with_list("autoscaling", BALANCERS), ["a", "b", "z"], ["b", "c", "d"]) == [
        ("AttachLoadBalancers", {**group, "LoadBalancerNames": ["c", "d"]}),
        ("DetachLoadBalancers", {**group, "LoadBalancerNames": ["a", "z"]}),
    ]


def test_keyed_element_is_updated_and_removed_by_key(sent: Sent) -> None:
    items = Items("AddPermission", "RemovePermission", {"QueueUrl": "{id}"}, key="Label")
    live = [{"Label": name, "AWSAccountIds": ["1"], "Actions": ["*"]} for name in "abc"]
    other = {**live[0], "Actions": ["SendMessage"]}
    assert changed(sent, with_list("sqs", items), live, [other, live[1]]) == [
        ("AddPermission", {"QueueUrl": "it", **other}),
        ("RemovePermission", {"QueueUrl": "it", "Label": "c"}),
    ]


def test_elements_are_batched_by_the_limit(sent: Sent) -> None:
    made = changed(sent, with_list("autoscaling", replace(BALANCERS, many=2)), ["x"], ["a", "b", "c"])
    assert [params["LoadBalancerNames"] for _, params in made] == [["a", "b"], ["c"], ["x"]]


LOGS = Items(
    "ModifyDBCluster",
    "ModifyDBCluster",
    {"DBClusterIdentifier": "{id}"},
    at="CloudwatchLogsExportConfiguration.EnableLogTypes",
    remove_at="CloudwatchLogsExportConfiguration.DisableLogTypes",
)


def test_combined_operation_adds_and_removes_in_one_request(sent: Sent) -> None:
    spec = with_list("rds", LOGS)
    changed(sent, spec, ["a", "b"], ["b", "c"])
    made = changed(sent, spec, ["a", "b"], ["a"])
    assert [params["CloudwatchLogsExportConfiguration"] for _, params in made] == [
        {"EnableLogTypes": ["c"], "DisableLogTypes": ["a"]},
        {"DisableLogTypes": ["b"]},
    ]


def test_elements_stay_without_a_remove_operation(sent: Sent) -> None:
    spec = with_list("iam", replace(GROUPS, remove=""))
    assert changed(sent, spec, ["a"], ["b"]) == [("AddUserToGroup", {"UserName": "it", "GroupName": "b"})]
    with pytest.raises(UpdateFailed, match="no value to restore for the extra List entries"):
        changed(sent, spec, ["a", "b"], ["b"])
    assert "no way to unset it" in unwritable(spec, "List", {"List": []})


def test_failed_entry_count_is_an_error(sent: Sent, requests: tuple[Requests, dict[str, Any]]) -> None:
    told = {"FailedEntryCount": 1, "FailedEntries": [{"TargetId": "b", "ErrorCode": "Busy"}]}
    with pytest.raises(UpdateFailed, match="rejected some entries: b Busy"):
        sent(
            queue(patch()),
            URL,
            live={"Delay": 5},
            desired={"Delay": 1},
            answers={"SetQueueAttributes": [told]},
        )
    assert len(requests[0]) == 1


def test_full_list_removes_an_element_before_retrying(sent: Sent) -> None:
    spec = with_list("iam", replace(GROUPS, full="LimitExceeded"))
    made = changed(sent, spec, ["a", "b"], ["c"], answers={"AddUserToGroup": ["LimitExceeded"]})
    assert [(operation, params["GroupName"]) for operation, params in made] == [
        ("AddUserToGroup", "c"),
        ("RemoveUserFromGroup", "b"),
        ("AddUserToGroup", "c"),
        ("RemoveUserFromGroup", "a"),
    ]


def test_already_removed_element_is_not_an_error(sent: Sent) -> None:
    spec = with_list("iam", replace(GROUPS, gone=("NoSuchEntity",)))
    assert len(changed(sent, spec, ["a"], [], answers={"RemoveUserFromGroup": "NoSuchEntity"})) == 1


def test_request_is_finalized_before_sending(sent: Sent) -> None:
    def slow(update: Update, request: dict[str, Any]) -> dict[str, Any]:
        return {**request, "Attributes": {**request["Attributes"], "Slow": "true"}}

    made = sent(queue(patch(complete=slow)), URL, live={"Delay": 5}, desired={"Delay": 1})
    assert attributes(made) == [{"Delay": "1", "Slow": "true"}]


def test_empty_finalized_request_is_skipped(sent: Sent) -> None:
    write = patch(complete=lambda update, request: {})
    assert sent(queue(write), URL, live={"Delay": 5}, desired={"Delay": 1}) == []


@pytest.mark.parametrize("desired", [1, ""])
def test_a_bare_write_sends_no_value(sent: Sent, desired: object) -> None:
    write = Write("PurgeQueue", {"QueueUrl": "{id}"}, style="bare")
    assert sent(queue(write), URL, live={"Policy": 5}, desired={"Policy": 1}) == []
    assert sent(queue(write), URL, live={"Delay": 5}, desired={"Delay": desired}) == [
        ("PurgeQueue", {"QueueUrl": URL})
    ]


def test_converter_can_omit_a_field(sent: Sent) -> None:
    write = patch()
    silent = queue(write, properties={"Delay": Prop(write=write, send=lambda value: ABSENT)})
    made = sent(silent, URL, live={"Delay": 5, "Size": 1}, desired={"Delay": 1, "Size": 2})
    assert attributes(made) == [{"Size": "2"}]


def test_check_stops_custom_and_list_writes(sent: Sent, requests: tuple[Requests, dict[str, Any]]) -> None:
    def refuse(update: Update) -> None:
        raise UpdateFailed("not now")

    def purge(update: Update) -> None:
        update.call("PurgeQueue", {"QueueUrl": update.id})

    for write in (By(purge, ("PurgeQueue",), check=refuse), replace(GROUPS, check=refuse)):
        with pytest.raises(UpdateFailed, match="not now"):
            sent(
                queue(write, properties={"Policy": Prop(write=write)}),
                URL,
                live={"Policy": ["a"]},
                desired={"Policy": ["b"]},
            )
    assert requests[0] == []


def test_retryable_errors_are_retried(sent: Sent) -> None:
    made = sent(
        queue(patch()),
        URL,
        live={"Delay": 5},
        desired={"Delay": 1},
        answers={"SetQueueAttributes": ["OperationAborted", "ThrottlingException"]},
    )
    assert len(made) == 3


def test_type_can_declare_retryable_codes(sent: Sent) -> None:
    made = sent(
        queue(patch(), busy=("QueueMoving",)),
        URL,
        live={"Delay": 5},
        desired={"Delay": 1},
        answers={"SetQueueAttributes": ["QueueMoving"]},
    )
    assert len(made) == 2


@pytest.mark.parametrize(
    "code", ["AccessDenied", "InvalidAttributeValue", "InternalError", "ServiceUnavailable"]
)
def test_other_errors_are_not_retried(
    sent: Sent, requests: tuple[Requests, dict[str, Any]], code: str
) -> None:
    with pytest.raises(UpdateFailed, match=f"sqs:SetQueueAttributes failed with {code}"):
        sent(
            queue(patch()),
            URL,
            live={"Delay": 5},
            desired={"Delay": 1},
            answers={"SetQueueAttributes": [code]},
        )
    assert len(requests[0]) == 1


def test_exhausted_retries_fail(sent: Sent) -> None:
    with pytest.raises(UpdateFailed, match="OperationAborted"):
        sent(
            queue(patch()),
            URL,
            live={"Delay": 5},
            desired={"Delay": 1},
            answers={"SetQueueAttributes": "OperationAborted"},
        )


def test_a_denied_write_names_the_permission(sent: Sent) -> None:
    with pytest.raises(UpdateFailed, match="Grant sqs:SetQueueAttributes"):
        sent(
            queue(patch()),
            URL,
            live={"Delay": 5},
            desired={"Delay": 1},
            answers={"SetQueueAttributes": "AccessDenied"},
        )


def test_lost_response_is_not_retried(sent: Sent, requests: tuple[Requests, dict[str, Any]]) -> None:
    with pytest.raises(UpdateFailed, match="may or may not have taken effect"):
        sent(
            queue(patch()),
            URL,
            live={"Delay": 5},
            desired={"Delay": 1},
            answers={"SetQueueAttributes": ConnectionClosedError(endpoint_url="https://example.invalid")},
        )
    assert len(requests[0]) == 1


def test_already_applied_code_is_success(sent: Sent) -> None:
    made = sent(
        queue(patch(done=("AlreadySo",))),
        URL,
        live={"Delay": 5},
        desired={"Delay": 1},
        answers={"SetQueueAttributes": "AlreadySo"},
    )
    assert len(made) == 1


def test_resource_is_polled_until_ready(sent: Sent) -> None:
    made = sent(
        queue(patch(ready=lambda update: update.get("main.Status") == "ready")),
        URL,
        live={"Delay": 5},
        desired={"Delay": 1},
        answers={
            "GetQueueAttributes": [{"Attributes": {"Status": "busy"}}, {"Attributes": {"Status": "ready"}}]
        },
    )
    assert [operation for operation, _ in made] == [
        "SetQueueAttributes",
        "GetQueueAttributes",
        "GetQueueAttributes",
    ]


def test_polling_timeout_fails(sent: Sent) -> None:
    with pytest.raises(UpdateFailed, match="still being updated"):
        sent(
            queue(patch(ready=lambda update: False)),
            URL,
            live={"Delay": 5},
            desired={"Delay": 1},
            answers={"GetQueueAttributes": {"Attributes": {"Status": "busy"}}},
        )


@pytest.mark.parametrize(
    ("spec", "top", "value", "said"),
    [
        (queue(), "Delay", 1, "AWS offers no update of Delay in place"),
        (queue(patch()), "Policy", 1, "AWS offers no update of Policy in place"),
        (queue(patch()), "Delay", "", "no way to unset it"),
        (queue(patch()), "Delay", 1, ""),
        (unset_to(3), "Delay", "", ""),
        (queue(patch(style="whole")), "Delay", "", ""),
        (removed(), "Delay", "", ""),
        (queue(By(lambda update: None, unsets=False)), "Delay", "", "no way to unset it"),
        (queue(By(lambda update: None, every=True)), "Unheard", "", ""),
    ],
)
def test_unwritable_property_is_detected_before_writing(
    spec: ResourceType, top: str, value: object, said: str
) -> None:
    reason = unwritable(spec, top, {top: value})
    assert said in reason
    assert bool(said) == bool(reason)


def test_validation_error_does_not_leak_values(sent: Sent) -> None:
    refused = {"SetQueueAttributes": ParamValidationError(report="Invalid type for correct-horse")}
    with pytest.raises(UpdateFailed, match="was not sent") as refusal:
        sent(queue(patch()), URL, live={"Delay": 5}, desired={"Delay": 1}, answers=refused)
    assert "correct-horse" not in str(refusal.value)
