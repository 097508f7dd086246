"""Replays each report of `make smoke` in this folder through the readers and the comparison.

To add a report, copy it here. Its `results` are what the scan found at the time. Correct them if the report
shows a bug. `emulator.json` tests the replay itself, and is no evidence about AWS.
"""

import json
from pathlib import Path

import pytest

from tests.support.recordings.replay import replay_scan

FOLDER = Path(__file__).parent


@pytest.mark.parametrize("path", sorted(FOLDER.glob("*.json")), ids=lambda path: path.stem)
def test_recorded_responses_give_the_recorded_results(path: Path) -> None:
    recordings = json.loads(path.read_text(encoding="utf-8"))["recordings"]
    assert recordings, "The smoke test ended before its first scan, so this report tests nothing."
    for recording in recordings:
        assert replay_scan(recording) == recording["results"]


def test_replay_notices_a_changed_response() -> None:
    text = (FOLDER / "emulator.json").read_text(encoding="utf-8")
    (recording,) = json.loads(text.replace('"DelaySeconds": "10"', '"DelaySeconds": "5"'))["recordings"]
    assert (recording["results"]["Queue"], replay_scan(recording)["Queue"]) == (["DelaySeconds"], [])
