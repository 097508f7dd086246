"""The progress bar says what a scan is waiting for."""

import io
from types import SimpleNamespace

import pytest
from rich.console import Console
from rich.progress import Progress

from driftwarden.cli.output.progress import create_progress_bar
from driftwarden.read import quotas
from tests.support.cli.stacks import put_state
from tests.support.cli.terminal import invoke_on_terminal
from tests.support.clients import get_client

CURSOR_UP = "\x1b[1A"


@pytest.mark.slow
@pytest.mark.usefixtures("aws")
def test_drift_names_the_quota_that_it_waits_for(monkeypatch: pytest.MonkeyPatch) -> None:
    resources = {}
    for number in range(12):
        arn = get_client("sns").create_topic(Name=f"topic{number}")["TopicArn"]
        resources[f"Topic{number}"] = {"resourceType": "AWS::SNS::Topic", "physicalId": arn, "properties": {}}
    put_state("Shop", resources)
    monkeypatch.setattr(quotas, "time", SimpleNamespace(monotonic=lambda: 0.0))
    # The bar is drawn on a timer, which a short scan may not reach.
    update = Progress.update
    monkeypatch.setattr(Progress, "update", lambda *args, **fields: update(*args, **fields, refresh=True))

    shown = invoke_on_terminal(["drift", "Shop"]).out
    assert "Waiting for the rate limit of sns:ListTagsForResource (10 a second)" in shown


def test_restarted_bar_does_not_erase_the_line_above_it() -> None:
    screen = io.StringIO()
    with create_progress_bar(Console(file=screen, force_terminal=True, _environ={"TERM": "xterm"})) as bar:
        bar.add_task("reading", note="Waiting")
        assert "Waiting" in screen.getvalue()
        bar.stop()
        stopped_at = len(screen.getvalue())
        bar.start()
        before_bar, found, _ = screen.getvalue()[stopped_at:].partition("reading")
    assert found
    assert CURSOR_UP not in before_bar
