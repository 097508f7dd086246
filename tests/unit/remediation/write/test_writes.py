"""Execution of declared writes: request contents, retries and errors."""

from dataclasses import replace
from typing import Any

import pytest
from botocore.exceptions import ConnectionClosedError, ParamValidationError

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.converters import number
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import CheckedUpdate, ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.writes import CustomWrite, ListWrite, RequestBody, TagWrite, Write
from driftwarden.resources.writability import find_unwritable_reason
from tests.support.reverts.stubs import Requests, RunUpdate

URL = "https://queue"


def make_queue_type(*writes: Any, properties: dict[str, Prop] | None = None, **extra: Any) -> ResourceType:
    """Build a fake type on SQS operations. Its default properties use the first write."""
    first = writes[0] if writes else ()
    defaults = {"Delay": Prop(number, write=first), "Policy": Prop(dict), "Size": Prop(number, write=first)}
    return ResourceType(
        name="AWS::SQS::Queue",
        service="sqs",
        calls=(Call("GetQueueAttributes", {"QueueUrl": "{id}"}, result_path="Attributes"),),
        properties=defaults | (properties or {}),
        writes=writes,
        **extra,
    )


def make_write(**extra: Any) -> Write:
    return Write("SetQueueAttributes", {"QueueUrl": "{id}"}, request_path="Attributes", **extra)


def make_type_with_unset(value: object) -> ResourceType:
    write = make_write()
    return make_queue_type(write, properties={"Delay": Prop(number, write=write, unset=value)})


def make_type_with_delete() -> ResourceType:
    write, delete = make_write(), Write("PurgeQueue", {"QueueUrl": "{id}"})
    return make_queue_type(write, delete, properties={"Delay": Prop(number, write=write, remove=delete)})


def get_attributes(requests: Requests) -> list[dict[str, str]]:
    return [params["Attributes"] for _, params in requests]


def test_patch_sends_only_drifted_values_serialized(run_update: RunUpdate) -> None:
    calls = run_update(make_queue_type(make_write()), URL, live={"Delay": 5, "Size": 9}, desired={"Delay": 1})
    assert calls == [("SetQueueAttributes", {"QueueUrl": URL, "Attributes": {"Delay": "1"}})]


def test_whole_write_includes_live_values(run_update: RunUpdate) -> None:
    calls = run_update(
        make_queue_type(make_write(body=RequestBody.ALL_PROPERTIES)),
        URL,
        live={"Delay": 5, "Size": 9},
        desired={"Delay": 1},
    )
    assert get_attributes(calls) == [{"Delay": "1", "Size": "9"}]


def test_a_whole_write_leaves_out_what_was_not_set(run_update: RunUpdate) -> None:
    calls = run_update(
        make_queue_type(make_write(body=RequestBody.ALL_PROPERTIES)),
        URL,
        live={"Delay": 5, "Size": ""},
        desired={"Delay": 1},
    )
    assert get_attributes(calls) == [{"Delay": "1"}]


def test_each_makes_one_request_per_drifted_property(run_update: RunUpdate) -> None:
    calls = run_update(
        make_queue_type(make_write(body=RequestBody.ONE_PROPERTY_PER_REQUEST)),
        URL,
        live={"Delay": 5, "Size": 9},
        desired={"Delay": 1, "Size": 2},
    )
    assert get_attributes(calls) == [{"Delay": "1"}, {"Size": "2"}]


def test_write_without_drift_is_skipped(run_update: RunUpdate) -> None:
    assert (
        run_update(
            make_queue_type(make_write(body=RequestBody.ALL_PROPERTIES)),
            URL,
            live={"Delay": 5, "Policy": 1},
            desired={"Policy": 2},
        )
        == []
    )


@pytest.mark.parametrize("empty", ["", None, [], {}])
def test_empty_value_is_sent_as_the_unset_value(run_update: RunUpdate, empty: object) -> None:
    calls = run_update(make_type_with_unset(30), URL, live={"Delay": 5}, desired={"Delay": empty})
    assert get_attributes(calls) == [{"Delay": "30"}]


def test_empty_value_without_an_unset_value_is_not_sent(run_update: RunUpdate) -> None:
    assert run_update(make_queue_type(make_write()), URL, live={"Delay": 5}, desired={"Delay": ""}) == []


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
    assert prop.reset_value == value


def test_a_check_stops_a_request_before_it_is_made(
    run_update: RunUpdate, requests: tuple[Requests, dict[str, Any]]
) -> None:
    def refuse(update: CheckedUpdate) -> None:
        raise UpdateFailed("not now")

    with pytest.raises(UpdateFailed, match="not now"):
        run_update(make_queue_type(make_write(check=refuse)), URL, live={"Delay": 5}, desired={"Delay": 1})
    assert requests[0] == []
    assert (
        run_update(make_queue_type(make_write(check=refuse)), URL, live={"Policy": 5}, desired={"Policy": 1})
        == []
    )


def test_zero_and_false_are_values(run_update: RunUpdate) -> None:
    calls = run_update(make_type_with_unset(30), URL, live={"Delay": 5}, desired={"Delay": 0})
    assert get_attributes(calls) == [{"Delay": "0"}]


def test_unsetting_uses_only_the_delete_call(run_update: RunUpdate) -> None:
    assert run_update(make_type_with_delete(), URL, live={"Delay": 5}, desired={"Delay": None}) == [
        ("PurgeQueue", {"QueueUrl": URL})
    ]


def test_setting_a_value_skips_the_delete_call(run_update: RunUpdate) -> None:
    calls = run_update(make_type_with_delete(), URL, live={"Delay": 5}, desired={"Delay": 4})
    assert [operation for operation, _ in calls] == ["SetQueueAttributes"]


def test_braces_in_a_value_are_not_expanded(run_update: RunUpdate) -> None:
    write = make_write()
    policy = {"Policy": Prop(write=write)}
    calls = run_update(
        make_queue_type(write, properties=policy),
        URL,
        live={"Policy": "a"},
        desired={"Policy": "{id} {main.X}"},
    )
    assert get_attributes(calls) == [{"Policy": "{id} {main.X}"}]


def test_a_part_of_a_block_counts_as_drifted_only_when_it_differs(run_update: RunUpdate) -> None:
    write = make_write()
    parts = {f"Policy.{name}": Prop(write=write, request_path=f"Attributes.{name}") for name in "AB"}
    calls = run_update(
        make_queue_type(write, properties=parts),
        URL,
        live={"Policy": {"A": "1", "B": "2"}},
        desired={"Policy": {"A": "1", "B": "3"}},
    )
    assert get_attributes(calls) == [{"B": "3"}]


def test_tags_that_services_wrote_are_neither_added_nor_removed(run_update: RunUpdate) -> None:
    tags = TagWrite(
        "TagQueue",
        "UntagQueue",
        {"QueueUrl": "{id}"},
        serialize_tags=lambda t: {x["Key"]: x["Value"] for x in t},
    )
    live = [{"Key": "aws:cloudformation:x", "Value": "1"}, {"Key": "AmazonECSManaged", "Value": ""}]
    spec = make_queue_type(tags, properties={"Tags": Prop(write=tags)})
    assert run_update(spec, URL, live={"Tags": live}, desired={"Tags": []}) == []
    assert run_update(spec, URL, live={"Tags": []}, desired={"Tags": live}) == []


def test_a_function_runs_only_for_its_own_properties(run_update: RunUpdate) -> None:
    def purge(update: ResourceUpdate) -> None:
        update.call("PurgeQueue", {"QueueUrl": update.id})

    custom = CustomWrite(purge, ("PurgeQueue",))
    spec = make_queue_type(custom, properties={"Delay": Prop(number), "Policy": Prop(write=custom)})
    assert run_update(spec, URL, live={"Delay": 1}, desired={"Delay": 2}) == []
    assert run_update(spec, URL, live={"Policy": 1}, desired={"Policy": 2}) == [
        ("PurgeQueue", {"QueueUrl": URL})
    ]


GROUPS = ListWrite("AddUserToGroup", "RemoveUserFromGroup", {"UserName": "{id}"}, add_path="GroupName")


def make_list_type(service: str, items: ListWrite) -> ResourceType:
    properties = {"List": Prop(write=items)}
    return ResourceType(name="AWS::Made::Up", service=service, properties=properties, writes=(items,))


def run_list_update(
    sent: RunUpdate, spec: ResourceType, live: list[Any], desired: list[Any], **extra: Any
) -> Requests:
    return sent(spec, "it", live={"List": live}, desired={"List": desired}, **extra)


def test_elements_are_added_before_others_are_removed(run_update: RunUpdate) -> None:
    assert run_list_update(run_update, make_list_type("iam", GROUPS), ["a", "b"], ["b", "c"]) == [
        ("AddUserToGroup", {"UserName": "it", "GroupName": "c"}),
        ("RemoveUserFromGroup", {"UserName": "it", "GroupName": "a"}),
    ]


BALANCERS = ListWrite(
    "AttachLoadBalancers",
    "DetachLoadBalancers",
    {"AutoScalingGroupName": "{id}"},
    add_path="LoadBalancerNames",
    batched=True,
)


def test_one_request_may_take_many_elements(run_update: RunUpdate) -> None:
    group = {"AutoScalingGroupName": "it"}
    assert run_list_update(
        run_update, make_list_type("autoscaling", BALANCERS), ["a", "b", "z"], ["b", "c", "d"]
    ) == [
        ("AttachLoadBalancers", {**group, "LoadBalancerNames": ["c", "d"]}),
        ("DetachLoadBalancers", {**group, "LoadBalancerNames": ["a", "z"]}),
    ]


def test_keyed_element_is_updated_and_removed_by_key(run_update: RunUpdate) -> None:
    items = ListWrite("AddPermission", "RemovePermission", {"QueueUrl": "{id}"}, key="Label")
    live = [{"Label": name, "AWSAccountIds": ["1"], "Actions": ["*"]} for name in "abc"]
    other = {**live[0], "Actions": ["SendMessage"]}
    assert run_list_update(run_update, make_list_type("sqs", items), live, [other, live[1]]) == [
        ("AddPermission", {"QueueUrl": "it", **other}),
        ("RemovePermission", {"QueueUrl": "it", "Label": "c"}),
    ]


def test_elements_are_batched_by_the_limit(run_update: RunUpdate) -> None:
    calls = run_list_update(
        run_update, make_list_type("autoscaling", replace(BALANCERS, batched=2)), ["x"], ["a", "b", "c"]
    )
    assert [params["LoadBalancerNames"] for _, params in calls] == [["a", "b"], ["c"], ["x"]]


LOGS = ListWrite(
    "ModifyDBCluster",
    "ModifyDBCluster",
    {"DBClusterIdentifier": "{id}"},
    add_path="CloudwatchLogsExportConfiguration.EnableLogTypes",
    remove_path="CloudwatchLogsExportConfiguration.DisableLogTypes",
)


def test_combined_operation_adds_and_removes_in_one_request(run_update: RunUpdate) -> None:
    spec = make_list_type("rds", LOGS)
    run_list_update(run_update, spec, ["a", "b"], ["b", "c"])
    calls = run_list_update(run_update, spec, ["a", "b"], ["a"])
    assert [params["CloudwatchLogsExportConfiguration"] for _, params in calls] == [
        {"EnableLogTypes": ["c"], "DisableLogTypes": ["a"]},
        {"DisableLogTypes": ["b"]},
    ]


def test_elements_stay_without_a_remove_operation(run_update: RunUpdate) -> None:
    spec = make_list_type("iam", replace(GROUPS, remove=""))
    assert run_list_update(run_update, spec, ["a"], ["b"]) == [
        ("AddUserToGroup", {"UserName": "it", "GroupName": "b"})
    ]
    with pytest.raises(UpdateFailed, match="List has only extra entries"):
        run_list_update(run_update, spec, ["a", "b"], ["b"])
    assert "no way to unset it" in find_unwritable_reason(spec, "List", {"List": []})


def test_failed_entry_count_is_an_error(
    run_update: RunUpdate, requests: tuple[Requests, dict[str, Any]]
) -> None:
    partial_failure = {"FailedEntryCount": 1, "FailedEntries": [{"TargetId": "b", "ErrorCode": "Busy"}]}
    with pytest.raises(UpdateFailed, match="rejected some entries: b Busy"):
        run_update(
            make_queue_type(make_write()),
            URL,
            live={"Delay": 5},
            desired={"Delay": 1},
            responses={"SetQueueAttributes": [partial_failure]},
        )
    assert len(requests[0]) == 1


def test_full_list_removes_an_element_before_retrying(run_update: RunUpdate) -> None:
    spec = make_list_type("iam", replace(GROUPS, limit_exceeded_code="LimitExceeded"))
    calls = run_list_update(
        run_update, spec, ["a", "b"], ["c"], responses={"AddUserToGroup": ["LimitExceeded"]}
    )
    assert [(operation, params["GroupName"]) for operation, params in calls] == [
        ("AddUserToGroup", "c"),
        ("RemoveUserFromGroup", "b"),
        ("AddUserToGroup", "c"),
        ("RemoveUserFromGroup", "a"),
    ]


def test_element_that_made_room_in_vain_is_added_again(run_update: RunUpdate, requests: Any) -> None:
    spec = make_list_type("iam", replace(GROUPS, limit_exceeded_code="LimitExceeded"))
    with pytest.raises(UpdateFailed, match="LimitExceeded"):
        run_list_update(
            run_update, spec, ["a", "b"], ["c"], responses={"AddUserToGroup": ["LimitExceeded"] * 2}
        )
    assert [(operation, params["GroupName"]) for operation, params in requests[0][1:]] == [
        ("RemoveUserFromGroup", "b"),
        ("AddUserToGroup", "c"),
        ("AddUserToGroup", "b"),
    ]


def test_already_removed_element_is_not_an_error(run_update: RunUpdate) -> None:
    spec = make_list_type("iam", replace(GROUPS, already_removed_codes=("NoSuchEntity",)))
    assert (
        len(run_list_update(run_update, spec, ["a"], [], responses={"RemoveUserFromGroup": "NoSuchEntity"}))
        == 1
    )


def test_request_is_finalized_before_sending(run_update: RunUpdate) -> None:
    def slow(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
        return {**request, "Attributes": {**request["Attributes"], "Slow": "true"}}

    calls = run_update(
        make_queue_type(make_write(finalize_request=slow)), URL, live={"Delay": 5}, desired={"Delay": 1}
    )
    assert get_attributes(calls) == [{"Delay": "1", "Slow": "true"}]


def test_empty_finalized_request_is_skipped(run_update: RunUpdate) -> None:
    write = make_write(finalize_request=lambda update, request: {})
    assert run_update(make_queue_type(write), URL, live={"Delay": 5}, desired={"Delay": 1}) == []


@pytest.mark.parametrize("desired", [1, ""])
def test_a_bare_write_sends_no_value(run_update: RunUpdate, desired: object) -> None:
    write = Write("PurgeQueue", {"QueueUrl": "{id}"}, body=RequestBody.CUSTOM)
    assert run_update(make_queue_type(write), URL, live={"Policy": 5}, desired={"Policy": 1}) == []
    assert run_update(make_queue_type(write), URL, live={"Delay": 5}, desired={"Delay": desired}) == [
        ("PurgeQueue", {"QueueUrl": URL})
    ]


def test_converter_can_omit_a_field(run_update: RunUpdate) -> None:
    write = make_write()
    silent = make_queue_type(write, properties={"Delay": Prop(write=write, serialize=lambda value: ABSENT)})
    calls = run_update(silent, URL, live={"Delay": 5, "Size": 1}, desired={"Delay": 1, "Size": 2})
    assert get_attributes(calls) == [{"Size": "2"}]


def test_check_stops_custom_and_list_writes(
    run_update: RunUpdate, requests: tuple[Requests, dict[str, Any]]
) -> None:
    def refuse(update: CheckedUpdate) -> None:
        raise UpdateFailed("not now")

    def purge(update: ResourceUpdate) -> None:
        update.call("PurgeQueue", {"QueueUrl": update.id})

    for write in (CustomWrite(purge, ("PurgeQueue",), check=refuse), replace(GROUPS, check=refuse)):
        with pytest.raises(UpdateFailed, match="not now"):
            run_update(
                make_queue_type(write, properties={"Policy": Prop(write=write)}),
                URL,
                live={"Policy": ["a"]},
                desired={"Policy": ["b"]},
            )
    assert requests[0] == []


def test_retryable_errors_are_retried(run_update: RunUpdate) -> None:
    calls = run_update(
        make_queue_type(make_write()),
        URL,
        live={"Delay": 5},
        desired={"Delay": 1},
        responses={"SetQueueAttributes": ["OperationAborted", "ThrottlingException"]},
    )
    assert len(calls) == 3


def test_type_can_declare_retryable_codes(run_update: RunUpdate) -> None:
    calls = run_update(
        make_queue_type(make_write(), retryable_codes=("QueueMoving",)),
        URL,
        live={"Delay": 5},
        desired={"Delay": 1},
        responses={"SetQueueAttributes": ["QueueMoving"]},
    )
    assert len(calls) == 2


@pytest.mark.parametrize(
    "code", ["AccessDenied", "InvalidAttributeValue", "InternalError", "ServiceUnavailable"]
)
def test_other_errors_are_not_retried(
    run_update: RunUpdate, requests: tuple[Requests, dict[str, Any]], code: str
) -> None:
    with pytest.raises(UpdateFailed, match=f"sqs:SetQueueAttributes failed with {code}"):
        run_update(
            make_queue_type(make_write()),
            URL,
            live={"Delay": 5},
            desired={"Delay": 1},
            responses={"SetQueueAttributes": [code]},
        )
    assert len(requests[0]) == 1


def test_exhausted_retries_fail(run_update: RunUpdate) -> None:
    with pytest.raises(UpdateFailed, match="OperationAborted"):
        run_update(
            make_queue_type(make_write()),
            URL,
            live={"Delay": 5},
            desired={"Delay": 1},
            responses={"SetQueueAttributes": "OperationAborted"},
        )


def test_a_denial_that_names_no_action_does_not_blame_that_of_the_request(run_update: RunUpdate) -> None:
    with pytest.raises(UpdateFailed, match="AWS did not name the missing permission"):
        run_update(
            make_queue_type(make_write()),
            URL,
            live={"Delay": 5},
            desired={"Delay": 1},
            responses={"SetQueueAttributes": "AccessDenied"},
        )


def test_lost_response_is_not_retried(
    run_update: RunUpdate, requests: tuple[Requests, dict[str, Any]]
) -> None:
    with pytest.raises(UpdateFailed, match="may or may not have taken effect"):
        run_update(
            make_queue_type(make_write()),
            URL,
            live={"Delay": 5},
            desired={"Delay": 1},
            responses={"SetQueueAttributes": ConnectionClosedError(endpoint_url="https://example.invalid")},
        )
    assert len(requests[0]) == 1


def test_already_applied_code_is_success(run_update: RunUpdate) -> None:
    calls = run_update(
        make_queue_type(make_write(already_applied_codes=("AlreadySo",))),
        URL,
        live={"Delay": 5},
        desired={"Delay": 1},
        responses={"SetQueueAttributes": "AlreadySo"},
    )
    assert len(calls) == 1


def test_resource_is_polled_until_ready(run_update: RunUpdate) -> None:
    calls = run_update(
        make_queue_type(make_write(wait_until=lambda update: update.get("main.Status") == "ready")),
        URL,
        live={"Delay": 5},
        desired={"Delay": 1},
        responses={
            "GetQueueAttributes": [{"Attributes": {"Status": "busy"}}, {"Attributes": {"Status": "ready"}}]
        },
    )
    assert [operation for operation, _ in calls] == [
        "SetQueueAttributes",
        "GetQueueAttributes",
        "GetQueueAttributes",
    ]


def test_polling_timeout_fails(run_update: RunUpdate) -> None:
    with pytest.raises(UpdateFailed, match="still being updated"):
        run_update(
            make_queue_type(make_write(wait_until=lambda update: False)),
            URL,
            live={"Delay": 5},
            desired={"Delay": 1},
            responses={"GetQueueAttributes": {"Attributes": {"Status": "busy"}}},
        )


@pytest.mark.parametrize(
    ("spec", "top", "value", "message"),
    [
        (make_queue_type(), "Delay", 1, "Driftwarden does not support updating Delay"),
        (make_queue_type(make_write()), "Policy", 1, "Driftwarden does not support updating Policy"),
        (make_queue_type(make_write()), "Delay", "", "no way to unset it"),
        (make_queue_type(make_write()), "Delay", 1, ""),
        (make_type_with_unset(3), "Delay", "", ""),
        (make_queue_type(make_write(body=RequestBody.ALL_PROPERTIES)), "Delay", "", ""),
        (make_type_with_delete(), "Delay", "", ""),
        (
            make_queue_type(CustomWrite(lambda update: None, can_unset=False)),
            "Delay",
            "",
            "no way to unset it",
        ),
        (make_queue_type(CustomWrite(lambda update: None, writes_all_properties=True)), "Unheard", "", ""),
    ],
)
def test_unwritable_property_is_detected_before_writing(
    spec: ResourceType, top: str, value: object, message: str
) -> None:
    reason = find_unwritable_reason(spec, top, {top: value})
    assert message in reason
    assert bool(message) == bool(reason)


def test_validation_error_does_not_leak_values(run_update: RunUpdate) -> None:
    refused = {"SetQueueAttributes": ParamValidationError(report="Invalid type for correct-horse")}
    with pytest.raises(UpdateFailed, match="was not sent") as refusal:
        run_update(
            make_queue_type(make_write()), URL, live={"Delay": 5}, desired={"Delay": 1}, responses=refused
        )
    assert "correct-horse" not in str(refusal.value)
