"""Share expensive fixtures between pytest-xdist workers."""

from __future__ import annotations

import fcntl
import os
import sys
from collections.abc import Callable
from pathlib import Path

import pytest
from _pytest.assertion import rewrite


def build_once(factory: pytest.TempPathFactory, name: str, make: Callable[[Path], object]) -> Path:
    """Return a folder that the first worker fills by calling `make`, while the others wait."""
    base = factory.getbasetemp()
    root = base.parent if "PYTEST_XDIST_WORKER" in os.environ else base
    folder, marker = root / name, root / f"{name}-is-made"
    with (root / f"{name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not marker.exists():
            make(folder)
            marker.touch()
    return folder


def compile_a_part(config: pytest.Config) -> None:
    """Compile every n-th test file, and find the others' done by n - 1 other processes.

    All of them collect all tests: after a checkout each would compile each file, for 5 s of CPU.
    """
    worker = getattr(config, "workerinput", None)
    if worker is None or sys.dont_write_bytecode:
        return
    number, of = int(worker["workerid"].removeprefix("gw")), worker["workercount"]
    for source in sorted(config.rootpath.glob("tests/**/test_*.py"))[number::of]:
        compiled = rewrite.get_cache_dir(source) / f"{source.stem}{rewrite.PYC_TAIL}"
        if rewrite._read_pyc(source, compiled) is None:
            compiled.parent.mkdir(parents=True, exist_ok=True)
            digest, code = rewrite._rewrite_test(source, config)
            rewrite._write_pyc(config.stash[rewrite.assertstate_key], code, digest, compiled)
