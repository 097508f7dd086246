"""The read scheduler: ordering, dependencies and concurrency limits."""

import threading
from collections import Counter

import pytest

from driftwarden.read.quotas import CONCURRENCY, DEFAULT_CONCURRENCY
from driftwarden.read.scheduler import MAX_ACTIVE_THREADS, ReadJob, ReadScheduler


def _make_job(service: str, run: object, calls: int = 1) -> ReadJob[object]:
    return ReadJob(service=service, region="us-east-1", calls=calls, run=run)  # type: ignore[arg-type]


def test_results_keep_job_order() -> None:
    assert ReadScheduler().run_all(
        [_make_job("sqs", lambda n=n: n, calls=n % 7) for n in range(100)]
    ) == list(range(100))


def test_no_jobs_give_no_results() -> None:
    assert ReadScheduler().run_all([]) == []


def test_service_concurrency_is_limited() -> None:
    running: Counter[str] = Counter()
    peak: Counter[str] = Counter()
    lock = threading.Lock()
    busy = threading.Event()

    def work(service: str) -> None:
        with lock:
            running[service] += 1
            peak[service] = max(peak[service], running[service])
        busy.wait(0.002)
        with lock:
            running[service] -= 1

    services = ["iam"] * 40 + ["sqs"] * 40 + ["s3"] * 40
    ReadScheduler().run_all([_make_job(s, lambda s=s: work(s)) for s in services])
    assert peak["iam"] <= CONCURRENCY["iam"]
    assert peak["sqs"] <= DEFAULT_CONCURRENCY
    assert peak["s3"] <= CONCURRENCY["s3"]


def test_busy_service_does_not_block_others() -> None:
    release = threading.Event()

    def slow() -> str:
        assert release.wait(10)
        return "slow"

    def quick() -> str:
        release.set()
        return "quick"

    jobs = [_make_job("iam", slow, calls=9) for _ in range(MAX_ACTIVE_THREADS)] + [_make_job("sqs", quick)]
    assert ReadScheduler().run_all(jobs)[-1] == "quick"


def test_result_is_reported_while_other_jobs_run() -> None:
    reported = threading.Event()
    jobs = [_make_job("iam", lambda: reported.wait(30)), _make_job("sqs", lambda: True)]
    assert ReadScheduler().run_all(jobs, on_result=lambda *_: reported.set()) == [True, True]


def test_lower_priority_number_starts_first_even_after_a_dependency(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(CONCURRENCY, "ssm", 1)
    batch = ReadJob(service="ssm", region="r", calls=1, run=lambda: None)
    jobs = [
        ReadJob(service="ssm", region="r", calls=9, run=lambda: "late", priority=2),
        ReadJob(service="ssm", region="r", calls=1, run=lambda: "early", priority=1, depends_on=(batch,)),
    ]
    finished: list[str] = []
    ReadScheduler().run_all(jobs, on_result=lambda _, result: finished.append(result))
    assert finished == ["early", "late"]


def test_job_exception_propagates() -> None:
    def broken() -> None:
        raise RuntimeError("broken")

    with pytest.raises(RuntimeError, match="broken"):
        ReadScheduler().run_all([_make_job("sqs", broken)])


def test_job_waits_for_dependencies() -> None:
    done = threading.Event()
    batch = ReadJob(service="ssm", region="us-east-1", calls=1, run=done.set)
    reads = [
        ReadJob(service="ssm", region="us-east-1", calls=9, run=done.is_set, depends_on=(batch,))
        for _ in range(3)
    ]
    assert ReadScheduler().run_all(reads) == [True] * 3


def test_sub_calls_run_concurrently() -> None:
    scheduler, barrier = ReadScheduler(), threading.Barrier(3)

    def bucket() -> list[int]:
        calls = [lambda: barrier.wait(10)] * 3
        return sorted(future.result() for future in scheduler.run_concurrently("s3", "us-east-1", calls))

    assert scheduler.run_all([_make_job("s3", bucket)]) == [[0, 1, 2]]


def test_sub_call_exception_is_stored_in_its_future() -> None:
    def refused() -> str:
        raise LookupError("refused")

    succeeded, failed = ReadScheduler().run_concurrently("s3", "us-east-1", [lambda: "answer", refused])
    assert succeeded.result() == "answer"
    with pytest.raises(LookupError, match="refused"):
        failed.result()


def test_sleeping_jobs_do_not_block_others(monkeypatch: pytest.MonkeyPatch) -> None:
    scheduler, release = ReadScheduler(), threading.Event()
    released: list[bool] = []
    monkeypatch.setattr("driftwarden.read.scheduler.time.sleep", lambda _: released.append(release.wait(30)))
    services = ("sqs", "sns", "ssm", "logs", "kms", "ecr")
    waiting = [
        _make_job(service, lambda: scheduler.sleep(60), calls=9) for service in services for _ in range(8)
    ]
    assert len(waiting) > MAX_ACTIVE_THREADS
    scheduler.run_all([*waiting, _make_job("s3", release.set)])
    assert released == [True] * len(waiting)


def test_unprocessed_events_of_an_earlier_run_are_discarded() -> None:
    both_started = threading.Barrier(2)

    def fail() -> None:
        both_started.wait()
        raise LookupError

    scheduler = ReadScheduler()
    with pytest.raises(LookupError):
        scheduler.run_all([ReadJob(service="sqs", region="r", calls=1, run=fail) for _ in range(2)])
    assert scheduler.run_all([ReadJob(service="sqs", region="r", calls=1, run=lambda: 7)]) == [7]
