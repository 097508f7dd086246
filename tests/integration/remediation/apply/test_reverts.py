"""Plan execution: failure isolation, verification, locks, interrupts and races."""

import json
import threading
from collections.abc import Callable
from typing import Any

import boto3
import pytest
from botocore.client import BaseClient
from botocore.exceptions import ClientError, ConnectionClosedError

from driftwarden.core.errors import LockHeld, StateUnreadable
from driftwarden.core.selector import ResourceSelector
from driftwarden.remediation.apply import writer
from driftwarden.remediation.model.plan import RefusalKind
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.state.lock import LockOperation
from tests.support.memory.memory_aws import build_client_error
from tests.support.reverts.sandbox import BUCKET, KEY, REF, REGION, Sandbox

SECRET = "tr0ub4dor-and-3"

Fault = Callable[[str, Callable[[], Any]], Any]


def sqs() -> Any:
    return boto3.client("sqs", region_name=REGION)


def get_visibility_timeout(url: str) -> str:
    response = sqs().get_queue_attributes(QueueUrl=url, AttributeNames=["VisibilityTimeout"])
    return str(response["Attributes"]["VisibilityTimeout"])


def create_drifted_queues(sandbox: Sandbox, number: int) -> list[str]:
    urls = []
    for index in range(number):
        url = sqs().create_queue(QueueName=f"q{index}", Attributes={"VisibilityTimeout": "60"})["QueueUrl"]
        sandbox.record(f"Q{index}", "AWS::SQS::Queue", url, {"VisibilityTimeout": 60})
        urls.append(url)
    for url in urls:
        sqs().set_queue_attributes(QueueUrl=url, Attributes={"VisibilityTimeout": "77"})
    return urls


@pytest.fixture
def inject_fault(monkeypatch: pytest.MonkeyPatch, sandbox: Sandbox) -> Callable[[Fault], None]:
    """Return a function that intercepts every SetQueueAttributes request."""
    original = BaseClient._make_api_call

    def install(fault: Fault) -> None:
        def call(client: Any, operation: str, params: Any) -> Any:
            if operation != "SetQueueAttributes":
                return original(client, operation, params)
            return fault(params["QueueUrl"], lambda: original(client, operation, params))

        monkeypatch.setattr(BaseClient, "_make_api_call", call)

    return install


def lock_exists() -> bool:
    found = boto3.client("s3", region_name=REGION).list_objects_v2(
        Bucket=BUCKET, Prefix=KEY.replace("state.json", "lock.json")
    )
    return bool(found["KeyCount"])


def test_failed_resource_does_not_affect_others(
    sandbox: Sandbox, inject_fault: Callable[[Fault], None]
) -> None:
    urls = create_drifted_queues(sandbox, 3)

    def fault(url: str, call: Callable[[], Any]) -> Any:
        if url == urls[1]:
            raise build_client_error("InvalidAttributeValue", "SetQueueAttributes", message="no")
        return call()

    plan = sandbox.plan()
    inject_fault(fault)
    results = {result.logical_id: result for result in sandbox.revert(plan)}
    assert {name: r.status for name, r in results.items()} == {
        "Q0": RevertStatus.REVERTED,
        "Q1": RevertStatus.FAILED,
        "Q2": RevertStatus.REVERTED,
    }
    assert "sqs:SetQueueAttributes failed with InvalidAttributeValue" in results["Q1"].reason
    assert [change.path for change in results["Q1"].remaining] == [("VisibilityTimeout",)]
    assert not lock_exists()


def test_write_that_is_not_visible_yet_is_unconfirmed(
    sandbox: Sandbox, inject_fault: Callable[[Fault], None]
) -> None:
    create_drifted_queues(sandbox, 1)
    plan = sandbox.plan()
    inject_fault(lambda url, call: {})
    (result,) = sandbox.revert(plan)
    assert result.status is RevertStatus.UNCONFIRMED
    (change,) = result.remaining
    assert (change.path, change.expected, change.live) == (("VisibilityTimeout",), 60, 77)


def test_record_of_an_unconfirmed_revert_holds_no_secret(
    sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch
) -> None:
    sandbox.client("secretsmanager").create_secret(Name="db", SecretString=SECRET)
    url = sqs().create_queue(QueueName="q", tags={"db": SECRET})["QueueUrl"]
    tags = [{"Key": "db", "Value": "{{resolve:secretsmanager:db}}"}]
    sandbox.record("Q", "AWS::SQS::Queue", url, {"Tags": tags})
    sqs().tag_queue(QueueUrl=url, Tags={SECRET: SECRET})
    original = BaseClient._make_api_call
    monkeypatch.setattr(
        BaseClient,
        "_make_api_call",
        lambda client, name, params: {} if name == "UntagQueue" else original(client, name, params),
    )
    assert [result.status for result in sandbox.revert()] == [RevertStatus.UNCONFIRMED]
    (stored,) = sandbox.source.control.load_unconfirmed(REF)
    assert stored.path == ("Tags", "***")
    assert SECRET not in stored.model_dump_json()


def test_write_that_sets_another_value_does_not_converge(
    sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch
) -> None:
    (url,) = create_drifted_queues(sandbox, 1)
    monkeypatch.setattr(
        writer,
        "apply_update",
        lambda _: sqs().set_queue_attributes(QueueUrl=url, Attributes={"VisibilityTimeout": "5"}),
    )
    assert [result.status for result in sandbox.revert()] == [RevertStatus.NOT_CONVERGED]
    assert sandbox.source.control.load_unconfirmed(REF) == []


def test_lost_response_is_verified_by_reading(
    sandbox: Sandbox, inject_fault: Callable[[Fault], None]
) -> None:
    create_drifted_queues(sandbox, 1)

    def fault(url: str, call: Callable[[], Any]) -> Any:
        call()
        raise ConnectionClosedError(endpoint_url="https://example.invalid")

    plan = sandbox.plan()
    inject_fault(fault)
    (result,) = sandbox.revert(plan)
    assert result.status is RevertStatus.REVERTED


def test_already_restored_resource_is_not_written(sandbox: Sandbox) -> None:
    (url,) = create_drifted_queues(sandbox, 1)
    plan = sandbox.plan()
    sqs().set_queue_attributes(QueueUrl=url, Attributes={"VisibilityTimeout": "60"})
    sandbox.clear_calls()
    (result,) = sandbox.revert(plan)
    assert result.status is RevertStatus.REVERTED
    assert sandbox.calls == []


def test_another_change_on_the_same_resource_after_the_plan_stops_its_revert(sandbox: Sandbox) -> None:
    urls = create_drifted_queues(sandbox, 2)
    plan = sandbox.plan()
    sqs().set_queue_attributes(QueueUrl=urls[0], Attributes={"DelaySeconds": "9"})
    results = sandbox.revert(plan)
    assert [result.status for result in results] == [RevertStatus.CHANGED, RevertStatus.REVERTED]


def test_only_selected_resources_are_reverted(sandbox: Sandbox) -> None:
    urls = create_drifted_queues(sandbox, 2)
    results = sandbox.create_reverter().revert(sandbox.plan(), only=ResourceSelector.parse(["Q1"]))
    assert [result.logical_id for result in results] == ["Q1"]
    assert [get_visibility_timeout(url) for url in urls] == ["77", "60"]


def test_concurrency_limit_is_respected(sandbox: Sandbox, inject_fault: Callable[[Fault], None]) -> None:
    create_drifted_queues(sandbox, 6)
    running, most = 0, 0
    guard = threading.Lock()
    barrier = threading.Barrier(2, timeout=20)

    def fault(url: str, call: Callable[[], Any]) -> Any:
        nonlocal running, most
        with guard:
            running += 1
            most = max(most, running)
        barrier.wait()
        with guard:
            running -= 1
        return call()

    plan = sandbox.plan()
    inject_fault(fault)
    results = sandbox.create_reverter(concurrency=2).revert(plan)
    assert {result.status for result in results} == {RevertStatus.REVERTED}
    assert most == 2


def test_callback_receives_each_result(sandbox: Sandbox) -> None:
    create_drifted_queues(sandbox, 3)
    reported: list[str] = []
    results = sandbox.create_reverter().revert(
        sandbox.plan(), on_result=lambda result: reported.append(result.logical_id)
    )
    assert sorted(reported) == [result.logical_id for result in results]


def test_a_held_lock_stops_everything_before_the_first_request(sandbox: Sandbox) -> None:
    (url,) = create_drifted_queues(sandbox, 1)
    plan = sandbox.plan()
    with sandbox.store.control.lock(REF, LockOperation.ACCEPT) as lock:
        with pytest.raises(LockHeld, match=lock.owner.split("@")[0]):
            sandbox.revert(plan)
        with pytest.raises(LockHeld):
            sandbox.accept()
        lock.check(REF)
    assert get_visibility_timeout(url) == "77"


def test_running_revert_locks_out_other_operations(
    sandbox: Sandbox, inject_fault: Callable[[Fault], None]
) -> None:
    urls = create_drifted_queues(sandbox, 2)
    plan = sandbox.plan()
    started, go = threading.Event(), threading.Event()

    def fault(url: str, call: Callable[[], Any]) -> Any:
        started.set()
        assert go.wait(20)
        return call()

    inject_fault(fault)
    ended: dict[str, Any] = {}

    def first() -> None:
        ended["first"] = [result.status for result in sandbox.create_reverter().revert(plan)]

    thread = threading.Thread(target=first)
    thread.start()
    assert started.wait(20)
    with pytest.raises(LockHeld, match="drift-revert"):
        sandbox.create_reverter().revert(plan)
    deploy = sandbox.store.control.lock(REF, LockOperation.ACCEPT)
    with pytest.raises(LockHeld):
        deploy.acquire()
    go.set()
    thread.join(30)
    assert ended["first"] == [RevertStatus.REVERTED, RevertStatus.REVERTED]
    assert [get_visibility_timeout(url) for url in urls] == ["60", "60"]
    assert not lock_exists()


def test_stolen_lock_stops_writes_and_is_not_deleted(
    sandbox: Sandbox, inject_fault: Callable[[Fault], None]
) -> None:
    urls = create_drifted_queues(sandbox, 2)
    body = b'{"owner": "ada", "timestamp": 1, "expiresAt": 99999999999999, "operation": "deploy"}'
    key = KEY.replace("state.json", "lock.json")

    def fault(url: str, call: Callable[[], Any]) -> Any:
        boto3.client("s3", region_name=REGION).put_object(Bucket=BUCKET, Key=key, Body=body)
        return call()

    plan = sandbox.plan()
    inject_fault(fault)
    sandbox.create_reverter(concurrency=1).revert(plan)
    stored = boto3.client("s3", region_name=REGION).get_object(Bucket=BUCKET, Key=key)["Body"].read()
    assert stored == body
    assert get_visibility_timeout(urls[0]) == "60"


def test_interrupt_cancels_pending_jobs_and_releases_the_lock(
    sandbox: Sandbox, inject_fault: Callable[[Fault], None]
) -> None:
    urls = create_drifted_queues(sandbox, 10)
    plan = sandbox.plan()
    first, interrupted = urls[0], threading.Event()
    grace_period = threading.Event()

    def as_slow_as_a_service(url: str, call: Callable[[], Any]) -> Any:
        if url != first:
            assert interrupted.wait(30)
            # Give the interrupted thread time to cancel pending jobs.
            grace_period.wait(0.5)
        return call()

    def stop(result: Any) -> None:
        interrupted.set()
        raise KeyboardInterrupt

    inject_fault(as_slow_as_a_service)
    before = sandbox.document
    with pytest.raises(KeyboardInterrupt):
        sandbox.create_reverter(concurrency=1).revert(plan, on_result=stop)
    done = [get_visibility_timeout(url) for url in urls].count("60")
    assert 1 <= done < 10
    assert not lock_exists()
    assert sandbox.document == before
    grace_period.set()
    results = sandbox.revert()
    assert {result.status for result in results} == {RevertStatus.REVERTED}
    assert sandbox.find_drift() == {}


def test_unreadable_entry_added_after_planning_stops_the_revert(sandbox: Sandbox) -> None:
    (url,) = create_drifted_queues(sandbox, 1)
    plan = sandbox.plan()
    broken = sandbox.document
    broken["resources"]["Row"] = "text"
    boto3.client("s3", region_name=REGION).put_object(
        Bucket=BUCKET, Key=KEY, Body=json.dumps(broken).encode()
    )
    with pytest.raises(StateUnreadable, match="Row"):
        sandbox.revert(plan)
    assert get_visibility_timeout(url) == "77"
    assert not lock_exists()


def test_a_secret_is_resolved_again_right_before_it_is_sent(sandbox: Sandbox) -> None:
    secrets = boto3.client("secretsmanager", region_name=REGION)
    secrets.create_secret(Name="db", SecretString="first-secret")
    arn = boto3.client("sns", region_name=REGION).create_topic(Name="t", Attributes={"DisplayName": "x"})[
        "TopicArn"
    ]
    sandbox.record(
        "Topic",
        "AWS::SNS::Topic",
        arn,
        {"DisplayName": "{{resolve:secretsmanager:db}}"},
        observed=False,
    )
    plan = sandbox.plan()
    secrets.put_secret_value(SecretId="db", SecretString=SECRET)
    (result,) = sandbox.revert(plan)
    assert result.status is RevertStatus.REVERTED
    attributes = boto3.client("sns", region_name=REGION).get_topic_attributes(TopicArn=arn)["Attributes"]
    assert attributes["DisplayName"] == SECRET


def test_no_secret_shows_in_the_plan_or_in_a_result(
    sandbox: Sandbox, leaks: Callable[[str, str], bool]
) -> None:
    boto3.client("secretsmanager", region_name=REGION).create_secret(Name="db", SecretString=SECRET)
    arn = boto3.client("sns", region_name=REGION).create_topic(
        Name="t", Attributes={"DisplayName": f"{SECRET}-old"}, Tags=[{"Key": SECRET, "Value": SECRET}]
    )["TopicArn"]
    sandbox.record(
        "Topic",
        "AWS::SNS::Topic",
        arn,
        {"DisplayName": "{{resolve:secretsmanager:db}}", "Tags": [{"Key": "a", "Value": "b"}]},
        observed=False,
    )
    plan = sandbox.plan()
    results = sandbox.revert(plan)
    assert results
    for output in (repr(plan), str(plan.to_dict()), repr(results), repr(sandbox.plan_accept())):
        assert not leaks(output, SECRET)


def test_an_error_that_repeats_the_secret_is_redacted(
    sandbox: Sandbox, leaks: Callable[[str, str], bool], monkeypatch: pytest.MonkeyPatch
) -> None:
    boto3.client("secretsmanager", region_name=REGION).create_secret(Name="db", SecretString=SECRET)
    arn = boto3.client("sns", region_name=REGION).create_topic(Name="t", Attributes={"DisplayName": "x"})[
        "TopicArn"
    ]
    recorded = {"DisplayName": "{{resolve:secretsmanager:db}}"}
    sandbox.record("Topic", "AWS::SNS::Topic", arn, recorded, observed=False)
    plan = sandbox.plan()
    original = BaseClient._make_api_call

    def call(client: Any, operation: str, params: Any) -> Any:
        if operation == "SetTopicAttributes":
            error = {"Code": "InvalidParameter", "Message": f"bad value {params['AttributeValue']}"}
            raise ClientError({"Error": error}, operation)
        return original(client, operation, params)

    monkeypatch.setattr(BaseClient, "_make_api_call", call)
    (result,) = sandbox.revert(plan)
    assert "bad value ***" in result.reason
    assert not leaks(repr(result), SECRET)


def test_plan_id_depends_only_on_content(sandbox: Sandbox) -> None:
    (url,) = create_drifted_queues(sandbox, 1)
    first, second = sandbox.plan(), sandbox.plan()
    assert first.id == second.id
    sqs().set_queue_attributes(QueueUrl=url, Attributes={"DelaySeconds": "3"})
    assert sandbox.plan().id != first.id


def test_plan_lists_refused_resources(sandbox: Sandbox) -> None:
    urls = create_drifted_queues(sandbox, 2)
    sqs().delete_queue(QueueUrl=urls[1])
    sandbox.record("Refused", "AWS::SQS::Queue", urls[0], {}, observed=False, observedBaselineRefused=True)
    plan = sandbox.plan()
    assert [step.logical_id for step in plan.resources] == ["Q0"]
    assert [(refusal.logical_id, refusal.kind) for refusal in plan.refused] == [
        ("Q1", RefusalKind.DELETED),
        ("Refused", RefusalKind.NOT_COMPARED),
    ]
