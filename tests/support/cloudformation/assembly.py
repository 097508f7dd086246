"""Write small cloud assemblies, and read the result of a pre-deploy check."""

import json
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from tests.support.cli.runner import CliResult


def write_assembly(
    directory: Path,
    templates: Mapping[str, Any],
    *,
    account: str = "unknown-account",
    tags: Mapping[str, str] | None = None,
    assets: Mapping[str, str] | None = None,
    stages: Sequence[str] = (),
) -> Path:
    """Write the files that `cdk synth` would.

    Args:
        directory: Created if it is missing.
        templates: By the stack's path. Its last part is the name, and each stack depends on the previous one.
        account: The stacks' account.
        tags: The stacks' tags.
        assets: Local paths by S3 key.
        stages: The directories of nested assemblies, which the caller writes.
    """
    directory.mkdir(exist_ok=True)
    files = {
        key: {"source": {"path": path}, "destinations": {"current": {"objectKey": key}}}
        for key, path in (assets or {}).items()
    }
    (directory / "assets.json").write_text(json.dumps({"version": "36.0.0", "files": files}))
    artifacts: dict[str, Any] = {
        "assets": {"type": "cdk:asset-manifest", "properties": {"file": "assets.json"}}
    }
    for path, template in templates.items():
        name = path.rpartition("/")[2]
        (directory / f"{name}.template.json").write_text(json.dumps(template))
        artifacts[name] = {
            "type": "aws:cloudformation:stack",
            "environment": f"aws://{account}/unknown-region",
            "displayName": path,
            "dependencies": list(artifacts),
            "properties": {"templateFile": f"{name}.template.json", **({"tags": tags} if tags else {})},
        }
    artifacts |= {
        name: {"type": "cdk:cloud-assembly", "properties": {"directoryName": name}} for name in stages
    }
    (directory / "manifest.json").write_text(json.dumps({"version": "36.0.0", "artifacts": artifacts}))
    return directory


def get_verdicts(result: CliResult) -> dict[str, str]:
    """Return the verdicts of `predeploy --json` by `LOGICAL_ID:PATH`, in the order of the stacks."""
    assert result.out, result.err
    return {
        f"{entry['logicalId']}:{entry['path']}": entry["verdict"]
        for stack in result.reports["stacks"]
        for entry in stack["findings"]
    }
