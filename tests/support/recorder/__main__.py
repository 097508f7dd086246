"""Record what a release stores, by running its own code: `python -m tests.support.recorder NAME COMMIT`.

A third argument names the only scenario to run, for a release that already has its recording.
"""

import json
import lzma
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.support.paths import ROOT
from tests.support.release_recordings import DIRECTORY, hash_formats

TEST_FOLDERS = {
    "not gate": ("tests/integration/findings", "tests/handlers/alerts"),
    "gate": ("tests/integration/gate", "tests/handlers/gate"),
}
"""Where each scenario finds the fixtures of a release."""


def record(commit: str, folder: Path, only: str) -> dict[str, object]:
    source, output = folder / "source", folder / "output"
    source.mkdir()
    output.mkdir()
    archive = subprocess.run(["git", "archive", commit], cwd=ROOT, check=True, capture_output=True).stdout
    subprocess.run(["tar", "-x"], cwd=source, input=archive, check=True)

    environment = {"PYTHONPATH": f"{source}/functions:{source}", "RECORDING_DIRECTORY": str(output)}
    for selection, names in TEST_FOLDERS.items():
        for name in filter(lambda name: (source / name).exists(), names):
            shutil.copy(Path(__file__).with_name("scenarios.py"), source / name / "test_recording.py")
            options = ["-q", "--tb=short", "-o", "addopts=--import-mode=importlib"]
            scenarios = selection.replace("gate", "test_gate")
            if only and selection == "gate":
                continue
            command = [
                sys.executable,
                "-m",
                "pytest",
                *options,
                "-k",
                only or scenarios,
                f"{name}/test_recording.py",
            ]
            subprocess.run(command, cwd=source, env=os.environ | environment, check=True)
    return {path.stem: json.loads(path.read_bytes()) for path in sorted(output.iterdir())}


def main(name: str, commit: str, only: str = "") -> None:
    target = DIRECTORY / f"{name}.json.xz"
    if target.exists():
        sys.exit(f"{target} exists. A recording is never replaced.")
    with tempfile.TemporaryDirectory() as folder:
        scenarios = record(commit, Path(folder), only)
        formats = hash_formats(Path(folder, "source"))
    revision = subprocess.check_output(["git", "rev-parse", commit], cwd=ROOT, text=True).strip()
    recording = {"commit": revision, "formats": formats, "scenarios": scenarios}
    target.write_bytes(lzma.compress(json.dumps(recording).encode()))


if __name__ == "__main__":
    main(*sys.argv[1:])
