"""A property that the installed botocore does not know is not compared."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from botocore.loaders import Loader

from driftwarden.aws.clients import Clients
from driftwarden.core.model import Outcome
from driftwarden.scan.stack import scan_stacks
from tests.lifecycle.conftest import Sandbox


@pytest.mark.parametrize(
    ("section", "missing", "reported"),
    [
        ("shapes.LogGroup.members", "retentionInDays", "RetentionInDays"),
        ("operations", "ListTagsForResource", "logs:ListTagsForResource"),
    ],
)
def test_field_or_operation_missing_from_the_model_is_not_drift(
    sandbox: Sandbox,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    section: str,
    missing: str,
    reported: str,
) -> None:
    logs = sandbox.client("logs")
    logs.create_log_group(logGroupName="audit")
    logs.put_retention_policy(logGroupName="audit", retentionInDays=30)
    sandbox.record("Audit", "AWS::Logs::LogGroup", "audit", {"RetentionInDays": 30})
    node = model = Loader().load_service_model("logs", "service-2")
    for key in section.split("."):
        node = node[key]
    del node[missing]
    folder = tmp_path / "logs" / model["metadata"]["apiVersion"]
    folder.mkdir(parents=True)
    (folder / "service-2.json").write_text(json.dumps(model))
    monkeypatch.setenv("AWS_DATA_PATH", str(tmp_path))

    (report,) = scan_stacks([sandbox.state], Clients())

    (finding,) = report.findings
    assert (finding.outcome, finding.changes) == (Outcome.NOT_COMPARED, ())
    assert reported in finding.reason
    assert "installed botocore" in finding.reason
