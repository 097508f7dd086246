"""States that cdkd 0.390.2 wrote."""

import json
from copy import deepcopy
from pathlib import Path

import pytest

from driftwarden.core.stacks import SourceKind, StackRef, StateOrigin
from driftwarden.remediation.baseline_updates import BaselineUpdate, update_baseline
from driftwarden.state.cdkd.schema import decode_document, read_document
from tests.support.cli.cdkd_account import BUCKET, REGION, STATE_KEY, Account, create_queue, get_state
from tests.support.clients import get_client
from tests.support.recordings.folders import CORPUS, needs_corpus

pytestmark = [
    pytest.mark.recorded,
    needs_corpus,
    pytest.mark.parametrize(
        "file", sorted((CORPUS / "cdkd-states").glob("*.json")), ids=lambda file: file.stem
    ),
]


def test_every_resource_loads_and_keeps_its_fields_when_a_value_is_accepted(file: Path) -> None:
    ref = StackRef("Shop", REGION, SourceKind.CDKD)
    origin = StateOrigin(bucket=BUCKET, key=STATE_KEY, etag="1")
    document = decode_document(file.read_bytes(), ref, origin)
    state = read_document(document, ref, origin)
    assert state.records.keys() == document["resources"].keys()

    expected = deepcopy(document)
    for name, record in state.records.items():
        if record.cdkd_capture:
            key = max(record.cdkd_capture)
            update_baseline(document, record, [BaselineUpdate(path=(key,), value="accepted")])
            expected["resources"][name]["observedProperties"][key] = "accepted"
            if key == "Value" and record.attributes[key] == record.cdkd_capture[key] != "***":
                expected["resources"][name]["attributes"][key] = "accepted"
    assert document == expected


def test_accept_changes_only_the_accepted_value(account: Account, file: Path) -> None:
    document = json.loads(file.read_text(encoding="utf-8"))
    document["resources"]["Edited"] = create_queue("edited", {"DelaySeconds": 5}, {"DelaySeconds": 9})
    get_client("s3").put_object(Bucket=BUCKET, Key=STATE_KEY, Body=json.dumps(document))
    assert account.drift("Shop", "--accept", "-y", "--only", "Edited").status == 0
    document["resources"]["Edited"]["observedProperties"]["DelaySeconds"] = 9
    assert get_state() | {"lastModified": 0} == document | {"lastModified": 0}
