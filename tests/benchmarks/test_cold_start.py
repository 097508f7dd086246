"""Measure the import time of the bundled scanner against `import boto3`."""

import os
import resource
import subprocess
import sys
from pathlib import Path

import boto3
import pytest

from driftwarden_cdk.assets.bundling import LOCAL_TARGET, SourceBundler, build_dependency_layer
from tests.benchmarks.figures import Record
from tests.benchmarks.sizes import choose

ROUNDS = choose(tiny=1, full=5)


@pytest.fixture(scope="module")
def bundle(tmp_path_factory: pytest.TempPathFactory) -> list[Path]:
    """Return the import paths of the function code and its layer."""
    task = tmp_path_factory.mktemp("task")
    SourceBundler(LOCAL_TARGET).try_bundle(str(task))
    return [task, build_dependency_layer(LOCAL_TARGET) / "python"]


@pytest.mark.parametrize("module", ["boto3", "scan_stack.handler"])
def test_import(record: Record, module: str, bundle: list[Path]) -> None:
    paths = [Path(boto3.__file__).parents[1]] if module == "boto3" else bundle
    environment = {"PYTHONPATH": os.pathsep.join(map(str, paths)), "AWS_DEFAULT_REGION": "us-east-1"}
    spent: list[float] = []

    for _ in range(ROUNDS):
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        subprocess.run([sys.executable, "-S", "-c", f"import {module}"], env=environment, check=True)
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        spent.append(after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime)

    record(f"import {module}", cpu_seconds=round(min(spent), 2))
