"""What a revert requests and checks beside many other stacks, and for many resources."""

import json
import re
import threading
from collections import Counter
from copy import deepcopy
from unittest.mock import Mock

import pytest

from driftwarden.core.errors import DeadlineExceededError, LockHeld, PublishError
from driftwarden.gate.audit_store import AuditStore
from driftwarden.read.quotas import RateLimiter
from driftwarden.remediation.apply import revert
from driftwarden.remediation.apply.worker import RevertWorker
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.state.cloudformation.source import CloudFormationSource
from driftwarden.state.lock import StackLock
from driftwarden.state.ownership import summaries
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.gate.busy_account import (
    approve_revert,
    attach_policy,
    deploy_other_stacks,
    edit_queues,
    nest_stacks,
    request_revert,
)
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.memory_aws import build_client_error
from tests.support.memory.tool_estate import build_queue
from tests.support.ui.deployment import REGION, empty, finding, shop

__all__ = ["empty", "finding", "memory_environment", "shop"]

TIME_LIMIT = "driftwarden.gate.stack_settings.FUNCTION_TIMEOUT"


@pytest.fixture(autouse=True)
def _no_pacing(monkeypatch):
    monkeypatch.setattr(RateLimiter, "reserve", lambda *_: 0)
    monkeypatch.setattr(summaries, "_cache", {})


def invoke(deployment, step, *arguments, is_cold=True, **request):
    """Return a handler's response. `handler_requests` then has only its requests."""
    if is_cold:
        summaries._cache.clear()
    deployment.handler_requests.clear()
    with deployment.enter_handler():
        return step(*arguments, **request)


def count(deployment, key=""):
    requests = deployment.handler_requests
    return Counter(name for name, request in requests if request.get("Key", "").startswith(key))


def after_first_batch(monkeypatch, action):
    """Call `action` when the executor has stored the eighth result."""
    store = AuditStore.put_final_result
    numbers = iter(range(1, 100))

    def put(self, result):
        store(self, result)
        if next(numbers) == 8:
            action()

    monkeypatch.setattr(AuditStore, "put_final_result", put)


class TestOtherStacks:
    @pytest.mark.parametrize("others", [10, 100])
    def test_each_other_stack_costs_one_request(self, empty, others):
        deploy_other_stacks(empty, others)
        ids = attach_policy(empty)

        plan = invoke(empty, empty.gate.plan, findings=ids)
        assert plan["outcome"] == "planned"
        assert len(empty.handler_requests) <= others + 50

        invoke(empty, empty.gate.request_approval, plan)
        invoke(empty, empty.gate.decide, plan)
        assert invoke(empty, empty.gate.execute, plan) == {"results": {"reverted": 1}}
        assert len(empty.handler_requests) <= others + 90

    def test_a_stack_that_lists_the_same_resource_is_still_read(self, shop, finding):
        deploy_other_stacks(shop, 10)
        kind, url, _ = build_queue("Shop")
        shop.account.deploy("Shed", Shared=(kind, url, {"VisibilityTimeout": 60}))

        plan = invoke(shop, shop.gate.plan, findings=[finding])
        assert "stack Shed declares the live value of VisibilityTimeout" in plan["why"]
        templates = [request["StackName"] for name, request in shop.handler_requests if name == "GetTemplate"]
        assert not any("/App" in arn for arn in templates)

    def test_a_planner_that_runs_out_of_time_makes_no_plan(self, shop, finding, monkeypatch):
        deploy_other_stacks(shop, 3)
        monkeypatch.setattr(TIME_LIMIT, 0)
        with pytest.raises(DeadlineExceededError, match="4 other stacks left to check"):
            invoke(shop, shop.gate.plan, findings=[finding])
        assert not count(shop, "plans/")

    def test_an_executor_that_runs_out_of_time_leaves_the_writes_to_its_retry(self, shop, finding):
        plan = approve_revert(shop, findings=[finding])
        with pytest.MonkeyPatch.context() as patch, pytest.raises(DeadlineExceededError):
            patch.setattr(TIME_LIMIT, 0)
            invoke(shop, shop.gate.execute, plan)
        assert not count(shop)["SetQueueAttributes"]
        assert invoke(shop, shop.gate.execute, plan) == {"results": {"reverted": 1}}

    def test_no_write_follows_a_last_check_that_runs_out_of_time(self, shop, finding, monkeypatch):
        plan = approve_revert(shop, findings=[finding])
        monkeypatch.setattr(TIME_LIMIT, 0)  # The planner has left the other stacks in the cache.
        run = RevertWorker.run

        def deploy_first(self, job):
            deploy_other_stacks(shop, 1)
            return run(self, job)

        monkeypatch.setattr(RevertWorker, "run", deploy_first)
        with pytest.raises(DeadlineExceededError):
            invoke(shop, shop.gate.execute, plan, is_cold=False)
        assert not count(shop)["SetQueueAttributes"]
        assert not count(shop, "results/")["PutObject"]


def fail_requests(deployment, monkeypatch, operation, code, stack="", status=400):
    """Fail the handlers' requests for an operation on the stacks with `stack` in their name."""
    respond = deployment._respond_to_handler

    def fail(name, request):
        if name == operation and stack in request.get("StackName", ""):
            error = build_client_error(code)
            error.response["ResponseMetadata"] = {"HTTPStatusCode": status}
            raise error
        return respond(name, request)

    monkeypatch.setattr(deployment, "_respond_to_handler", fail)


class TestUnreadableStacks:
    WARNING = f"stack Shed ({REGION}) could not be read, and may declare this resource too"

    @pytest.fixture(autouse=True)
    def _shed(self, shop):
        kind, url, _ = build_queue("Shop")
        shop.account.deploy("Shed", Shared=(kind, url, {}))

    @pytest.mark.parametrize(
        ("operation", "code"), [("ListStackResources", "AccessDenied"), ("GetTemplate", "ValidationError")]
    )
    def test_the_approver_is_told_and_can_still_revert(self, shop, finding, monkeypatch, operation, code):
        fail_requests(shop, monkeypatch, operation, code, "Shed")
        summaries._cache.clear()
        plan = approve_revert(shop, findings=[finding])
        assert self.WARNING in " ".join(shop.gate_emails[0].split())
        assert invoke(shop, shop.gate.execute, plan) == {"results": {"reverted": 1}}

    @pytest.mark.parametrize("recovers", [False, True])
    def test_a_lasting_server_error_counts_as_a_denial(self, shop, finding, recovers):
        with pytest.MonkeyPatch.context() as patch:
            fail_requests(shop, patch, "ListStackResources", "InternalFailure", "Shed", status=500)
            summaries._cache.clear()
            plan = approve_revert(shop, findings=[finding])
            assert self.WARNING in " ".join(shop.gate_emails[0].split())
            if recovers:
                patch.undo()
            assert invoke(shop, shop.gate.execute, plan) == {"results": {"reverted": 1}}

    def test_a_removal_names_them_too(self, shop, monkeypatch):
        shop.scan()
        shop.edit_queue(DelaySeconds=5)
        fail_requests(shop, monkeypatch, "ListStackResources", "AccessDenied", "Shed")
        summaries._cache.clear()
        request_revert(shop, source="cloudformation", removals=True)
        assert self.WARNING in " ".join(shop.gate_emails[0].split())

    def test_a_denied_listing_is_named(self, shop, finding, monkeypatch):
        fail_requests(shop, monkeypatch, "ListStacks", "AccessDenied")
        request_revert(shop, findings=[finding])
        assert f"the stacks in {REGION} could not be read" in " ".join(shop.gate_emails[0].split())

    def test_a_broken_template_does_not_matter_if_the_stack_lacks_the_resource(
        self, shop, finding, monkeypatch
    ):
        deploy_other_stacks(shop, 1)
        fail_requests(shop, monkeypatch, "GetTemplate", "ValidationError", "App0")
        summaries._cache.clear()
        request_revert(shop, findings=[finding])
        assert "could not be read" not in " ".join(shop.gate_emails[0].split())

    def test_an_approval_does_not_cover_a_stack_that_became_unreadable(self, shop, finding, monkeypatch):
        plan = approve_revert(shop, findings=[finding])
        fail_requests(shop, monkeypatch, "ListStackResources", "AccessDenied", "Shed")
        assert invoke(shop, shop.gate.execute, plan) == {"results": {"changedSincePlanned": 1}}
        assert not count(shop)["SetQueueAttributes"]

    @pytest.mark.parametrize(("operation", "stack"), [("ListStacks", ""), ("GetTemplate", "Shed")])
    @pytest.mark.parametrize("status", [400, 503])
    def test_throttling_is_left_to_a_retry(self, shop, finding, operation, stack, status):
        plan = approve_revert(shop, findings=[finding])
        with pytest.MonkeyPatch.context() as patch:
            fail_requests(shop, patch, operation, "Throttling", stack, status)
            with pytest.raises(DeadlineExceededError, match="Throttling"):
                invoke(shop, shop.gate.plan, findings=[finding])
            with pytest.raises(DeadlineExceededError, match="Throttling"):
                invoke(shop, shop.gate.execute, plan)
        assert not count(shop)["SetQueueAttributes"]
        assert invoke(shop, shop.gate.execute, plan) == {"results": {"reverted": 1}}


class TestBatches:
    @pytest.fixture
    def plan(self, empty):
        edit_queues(empty, 10)
        return approve_revert(empty, source="cloudformation")

    def test_all_batches_share_one_lock_and_one_template(self, empty, plan):
        assert invoke(empty, empty.gate.execute, plan) == {"results": {"reverted": 10}}
        assert count(empty, "locks/")["PutObject"] == 1
        assert count(empty)["GetTemplate"] <= 2  # The other is that of the stack Driftwarden.
        # Each result is read at the start and before it is replaced, and written before and after its update.
        assert count(empty, "results/") == {"GetObject": 20, "PutObject": 20}

    @pytest.mark.parametrize(("has_quota", "sizes"), [(False, [8, 2]), (True, [4, 4, 2])])
    def test_a_service_with_a_quota_gets_smaller_batches(self, empty, plan, monkeypatch, has_quota, sizes):
        if has_quota:
            monkeypatch.setattr("driftwarden.read.quotas._PER_ACTION", {"sqs": (5.0, 5.0)})
        invoke(empty, empty.gate.execute, plan)
        marks = {"GetExecutionHistory": " ", "SetQueueAttributes": "w"}
        batches = "".join(marks.get(name, "") for name, _ in empty.handler_requests).split()
        assert list(map(len, batches)) == sizes

    def test_a_later_batch_sees_a_deploy(self, empty, plan, monkeypatch):
        def remove_last_queues():
            empty.account.deploy("Shop", **{f"Q{n:03}": build_queue(f"q{n}") for n in range(8)})

        after_first_batch(monkeypatch, remove_last_queues)
        assert invoke(empty, empty.gate.execute, plan) == {
            "results": {"reverted": 8, "changedSincePlanned": 2}
        }
        assert count(empty)["SetQueueAttributes"] == 8

    def deploy_before_first_write(self, empty, patch, deploy):
        """Call `deploy` once, when the first resource has been recorded as started."""
        store = AuditStore.put_initial_result
        pending, lock = [deploy], threading.Lock()

        def put(self, result):
            store(self, result)
            with lock:
                if pending:
                    pending.pop()()

        patch.setattr(AuditStore, "put_initial_result", put)

    def test_unwritten_resources_of_a_batch_see_a_finished_deploy(self, empty, plan, monkeypatch):
        def remove_two_queues():
            live = deepcopy(empty.account.resources)
            empty.account.deploy("Shop", **{f"Q{n:03}": build_queue(f"q{n}") for n in range(1, 9)})
            empty.account.resources.update(live)  # A stack update leaves unchanged resources as they are.

        self.deploy_before_first_write(empty, monkeypatch, remove_two_queues)
        results = invoke(empty, empty.gate.execute, plan)["results"]
        assert results == {"reverted": 8, "changedSincePlanned": 2}

    def test_unwritten_resources_of_a_batch_wait_for_a_running_deploy(self, empty, plan):
        def refuse(*_):
            raise LockHeld("Stack Shop is being deployed.")

        with pytest.MonkeyPatch.context() as patch, pytest.raises(LockHeld):
            self.deploy_before_first_write(
                empty, patch, lambda: patch.setattr(CloudFormationSource, "check_writable", refuse)
            )
            invoke(empty, empty.gate.execute, plan)
        assert not count(empty)["SetQueueAttributes"]

        empty.edit_queue("q0", VisibilityTimeout=61)
        results = invoke(empty, empty.gate.execute, plan)["results"]
        assert results == {"reverted": 9, "changedSincePlanned": 1}
        # Each start is on record before its write, also where it replaces a withdrawn one.
        bodies = [
            json.loads(r["Body"]) for _, r in empty.handler_requests if "Body" in r and "results/" in r["Key"]
        ]
        assert sum(body["status"] == "started" and bool(body["sent"]) for body in bodies) > 9

    def test_a_resource_does_not_overtake_a_postponed_dependency(self, empty, plan, monkeypatch):
        run = RevertWorker.run

        def postpone_first(self, job):
            if job.logical_id == "Q000":
                return job.postpone(DeadlineExceededError("Throttled."))
            return run(self, job)

        monkeypatch.setattr(RevertWorker, "run", postpone_first)
        monkeypatch.setattr(revert, "find_dependencies", lambda names, _: {n: {"Q000"} - {n} for n in names})
        with pytest.raises(DeadlineExceededError):
            invoke(empty, empty.gate.execute, plan)
        assert not count(empty)["SetQueueAttributes"]

    def test_a_lost_lock_leaves_the_later_batches_to_a_retry(self, empty, plan, monkeypatch):
        def refuse(*_):
            raise LockHeld("The lock has expired.")

        with pytest.MonkeyPatch.context() as patch, pytest.raises(LockHeld):
            after_first_batch(patch, lambda: patch.setattr(StackLock, "check", refuse))
            invoke(empty, empty.gate.execute, plan)
        assert invoke(empty, empty.gate.execute, plan) == {"results": {"reverted": 10}}
        assert count(empty)["SetQueueAttributes"] == 2

    def test_an_interrupted_wait_is_not_stored_as_a_failure(self, empty, plan):
        run, store = RevertWorker.run, AuditStore.put_final_result
        is_waiting = threading.Event()
        stops = []

        def wait_in_second(self, job):
            if job.logical_id != "Q001":
                return run(self, job)
            is_waiting.set()
            assert stops[0].wait(60)
            return job.build_result(RevertStatus.FAILED, "interrupted")

        def fail_first(self, result):
            if result.logical_id == "Q000":
                assert is_waiting.wait(60)
                raise PublishError("S3 is down.")
            store(self, result)

        with pytest.MonkeyPatch.context() as patch, pytest.raises(PublishError):
            patch.setattr(revert, "_make_interruptible_sleep", lambda stop: stops.append(stop) or Mock())
            patch.setattr(RevertWorker, "run", wait_in_second)
            patch.setattr(AuditStore, "put_final_result", fail_first)
            invoke(empty, empty.gate.execute, plan)
        assert "failed" not in invoke(empty, empty.gate.execute, plan)["results"]


def test_nested_stacks_share_the_listings_of_their_parent(empty):
    nest_stacks(empty, 10)
    empty.edit_queue("part7", VisibilityTimeout=60)
    why = invoke(empty, empty.gate.plan, source="cloudformation")["why"]
    assert set(re.findall(r"Shop~Part\d", why)) == {"Shop~Part0", "Shop~Part7"}
    assert count(empty, "ignore.toml") == {"GetObject": 1}
    assert count(empty)["ListStacks"] == 1


def test_explain_reads_the_history_once_and_after_the_snapshot(shop, finding):
    shop.requests.clear()
    assert "from 30 to 60" in invoke_cli_without_capsys("explain", finding).output
    folders = [request["Key"].split("/")[0] for name, request in shop.requests if name == "GetObject"]
    assert [name for name in folders if name in ("snapshots", "findings")] == ["snapshots", "findings"]


def test_show_reads_the_plan_and_the_history_once(shop, finding):
    plan = request_revert(shop, findings=[finding])
    result = invoke_cli_without_capsys("revert", "show", plan["planId"][:12])
    assert "waiting for approval" in result.output
    folders = Counter(request["Key"].split("/")[0] for name, request in shop.requests if name == "GetObject")
    assert (folders["plans"], folders["findings"]) == (1, 1)
    assert [name for name, _ in shop.requests].count("DescribeExecution") == 2
