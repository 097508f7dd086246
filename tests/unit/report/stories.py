"""Helpers for testing finding history over a sequence of scans."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any

from driftwarden.life.findings import History, advanced
from driftwarden.life.news import News, news, told, untold
from driftwarden.model import Cause, Change, Finding, Outcome, StateOrigin
from driftwarden.report.document import Document
from driftwarden.severity.judge import judge

Make = Callable[..., Any]
START = datetime(2026, 3, 1, tzinfo=UTC)
HOUR = timedelta(hours=1)


@dataclass
class Story:
    """Applies successive scans to one stack's finding history."""

    document: Make
    history: History
    now: datetime = START

    def scan(
        self,
        *findings: Finding,
        after: timedelta = HOUR,
        lost: bool = False,
        part: tuple[str, ...] = (),
        **more: Any,
    ) -> News:
        """Apply a scan, limited to `scope` if given, and return its alertable changes."""
        self.now += after
        etag = more.pop("etag", "e1")
        origin = StateOrigin(bucket="state", key="k", etag=etag)
        document: Document = self.document(*findings, finished=self.now, origin=origin, **more)
        if part:
            document = document.model_copy(update={"looked_at": list(part)})
        return self.take(document, lost=lost)

    def take(self, document: Document, *, lost: bool = False) -> News:
        before, after = self.history, advanced(self.history, document)
        found = news(before, after, deploying=bool(document.during_deployment), part=document.is_part)
        ending = untold if lost or not found.due else told
        self.history = History.model_validate_json(ending(after, found).json_bytes())
        return found

    @property
    def states(self) -> dict[str, str]:
        return {f"{life.logical_id}.{life.path}": life.state.value for life in self.history.lives}


def drifted(name: str = "Queue", aws: Any = 60, path: str = "VisibilityTimeout", **more: Any) -> Finding:
    kind = more.pop("kind", "AWS::SQS::Queue")
    change = Change(path=(path,), state=30, aws=aws)
    judged = Change(path=(path,), state=30, aws=aws, severity=judge(change, kind))
    return Finding(logical_id=name, resource_type=kind, outcome=Outcome.DRIFTED, changes=(judged,), **more)


def critical(aws: Any = "NONE") -> Finding:
    return drifted("Url", aws, "AuthType", kind="AWS::Lambda::Url")


def clean(name: str = "Queue", **more: Any) -> Finding:
    return Finding(logical_id=name, resource_type="AWS::SQS::Queue", outcome=Outcome.CLEAN, **more)


def unread(name: str = "Queue", cause: Cause = Cause.READ_FAILED) -> Finding:
    return Finding(
        logical_id=name, resource_type="AWS::SQS::Queue", outcome=Outcome.NOT_COMPARED, cause=cause
    )


def names(lives: Any) -> list[str]:
    return [life.logical_id for life in lives]
