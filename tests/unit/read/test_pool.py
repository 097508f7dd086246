"""The read scheduler: ordering, dependencies and concurrency limits."""

from __future__ import annotations

import threading
from collections import Counter

import pytest

from driftwarden.read.limits import CONCURRENCY, DEFAULT_CONCURRENCY
from driftwarden.read.pool import THREADS, Crew, Job


def _job(service: str, run: object, calls: int = 1) -> Job[object]:
    return Job(service=service, region="us-east-1", calls=calls, run=run)  # type: ignore[arg-type]


def test_results_keep_job_order() -> None:
    assert Crew().run_all([_job("sqs", lambda n=n: n, calls=n % 7) for n in range(100)]) == list(range(100))


def test_no_jobs_give_no_results() -> None:
    assert Crew().run_all([]) == []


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
    Crew().run_all([_job(s, lambda s=s: work(s)) for s in services])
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

    jobs = [_job("iam", slow, calls=9) for _ in range(THREADS)] + [_job("sqs", quick)]
    assert Crew().run_all(jobs)[-1] == "quick"


def test_progress_counts_up_to_the_number_of_jobs() -> None:
    told: list[int] = []
    Crew().run_all([_job("sqs", lambda: None) for _ in range(9)], done=told.append)
    assert told == list(range(1, 10))


def test_job_exception_propagates() -> None:
    def broken() -> None:
        raise RuntimeError("broken")

    with pytest.raises(RuntimeError, match="broken"):
        Crew().run_all([_job("sqs", broken)])


def test_job_waits_for_dependencies() -> None:
    done = threading.Event()
    batch = Job(service="ssm", region="us-east-1", calls=1, run=done.set)
    reads = [
        Job(service="ssm", region="us-east-1", calls=9, run=done.is_set, after=(batch,)) for _ in range(3)
    ]
    assert Crew().run_all(reads) == [True] * 3


def test_sub_calls_run_concurrently() -> None:
    crew, together = Crew(), threading.Barrier(3)

    def bucket() -> list[int]:
        calls = [lambda: together.wait(10)] * 3
        return sorted(future.result() for future in crew.side_by_side("s3", "us-east-1", calls))

    assert crew.run_all([_job("s3", bucket)]) == [[0, 1, 2]]


def test_sub_call_exception_is_stored_in_its_future() -> None:
    def refused() -> str:
        raise LookupError("refused")

    answered, failed = Crew().side_by_side("s3", "us-east-1", [lambda: "answer", refused])
    assert answered.result() == "answer"
    with pytest.raises(LookupError, match="refused"):
        failed.result()


def test_sleeping_jobs_do_not_block_others(monkeypatch: pytest.MonkeyPatch) -> None:
    crew, release = Crew(), threading.Event()
    monkeypatch.setattr("driftwarden.read.pool.time.sleep", lambda _: release.wait(10))
    services = ("sqs", "sns", "ssm", "logs", "kms", "ecr")
    waiting = [_job(service, lambda: crew.rest(60), calls=9) for service in services for _ in range(8)]
    assert len(waiting) > THREADS
    crew.run_all([*waiting, _job("s3", release.set)])
    assert release.is_set()
