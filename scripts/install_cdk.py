"""Install the CDK CLI and the IAM simulator for the tests and scripts.

python -m scripts.install_cdk FOLDER    install the locked packages, and write FOLDER/cdk
python -m scripts.install_cdk --lock    resolve package.json into its lock
"""

import shlex
import sys
from pathlib import Path

from driftwarden.core.errors import DriftwardenError
from driftwarden_cdk.manage.install_cdk import MANIFEST_DIR, NODE, find_cdk, install_packages, run_npm


def install(folder: Path) -> None:
    folder.mkdir(exist_ok=True)
    install_packages(folder)
    program = folder / "node_modules" / "aws-cdk" / "bin" / "cdk"
    launcher = folder / "cdk"
    node = shlex.quote(str(NODE))
    launcher.write_text(f'#!/bin/sh\nJSII_NODE={node} exec {node} {shlex.quote(str(program))} "$@"\n')
    launcher.chmod(0o755)
    find_cdk()  # The tests of `driftwarden deploy` then need no network.


def lock() -> None:
    # A lock without `resolved` addresses installs from whatever registry the machine is set up for.
    run_npm("install", "--package-lock-only", "--omit-lockfile-registry-resolved", cwd=MANIFEST_DIR)


if __name__ == "__main__":
    try:
        if sys.argv[1:] == ["--lock"]:
            lock()
        else:
            install(Path(sys.argv[1]).resolve())
    except DriftwardenError as error:
        sys.exit("\n".join(error.lines))
