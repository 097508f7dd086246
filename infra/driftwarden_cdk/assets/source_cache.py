"""Keep the compiled bundle of the functions' code between syntheses, because compiling takes seconds."""

import hashlib
from functools import cache
from pathlib import Path
from shutil import copytree
from typing import Any, Final

import aws_cdk as cdk
import jsii

from ..cache import build_once
from ..locations import FUNCTIONS_DIR
from . import bundling
from .bundling import CORE_DIR, BuildTarget, SourceBundler, find_interpreter

_UNUSED_SECONDS: Final = 3600
"""In a clone, each edit of the code makes another bundle."""


@jsii.implements(cdk.ILocalBundling)
class CachedSourceBundler:
    """Bundler that copies the output of `SourceBundler` from the cache."""

    def __init__(self, target: BuildTarget) -> None:
        self._target = target

    def try_bundle(self, output_dir: str, options: Any = None, **_: Any) -> bool:
        """Write the sources to `output_dir` and return True so that the CDK skips Docker."""
        copytree(build_source_bundle(self._target), output_dir, dirs_exist_ok=True)
        return True


def build_source_bundle(target: BuildTarget) -> Path:
    """Build the bundle and return its directory, cached until a source file changes.

    Raises:
        ConfigurationError: The cache is read-only or full.
    """

    def fill(folder: Path) -> None:
        SourceBundler(target).try_bundle(str(folder))

    build_inputs = (bool(find_interpreter(target)), _hash_sources())
    version = hashlib.sha256(repr(build_inputs).encode()).hexdigest()[:16]
    return build_once(f"sources-{target.version}", version, fill, unused_seconds=_UNUSED_SECONDS)


@cache  # Each stack of the app asks for the bundle.
def _hash_sources() -> str:
    digest = hashlib.sha256(Path(bundling.__file__).read_bytes())
    for root in (FUNCTIONS_DIR, CORE_DIR):
        for path in sorted(root.rglob("*")):
            if path.is_file() and "__pycache__" not in path.parts:
                digest.update(bytes(path.relative_to(root)) + hashlib.sha256(path.read_bytes()).digest())
    return digest.hexdigest()
