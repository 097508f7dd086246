"""The advice to install an extra or a version names the installer and the source that the user chose."""

import json
import sys

import pytest

from driftwarden.core import installation
from driftwarden.core.installation import advise_upgrade, format_extra_command
from driftwarden.version import __version__

GIT = {"url": "https://git.example.com/drift.git", "vcs_info": {"vcs": "git", "commit_id": "0a1b2c"}}
WHEEL = {"url": "file:///opt/driftwarden.whl", "archive_info": {}}
CLONE = {"url": "file:///home/ann/my%20clone", "dir_info": {"editable": True}}
PIP = "/env/bin/python -m pip install"


@pytest.fixture
def install(monkeypatch, tmp_path):
    def install(origin, *, installer="pip", marker="pyvenv.cfg", modules=()):
        metadata = {"INSTALLER": f"{installer}\n", "direct_url.json": json.dumps(origin) if origin else ""}
        (tmp_path / marker).touch()
        monkeypatch.setattr(sys, "prefix", str(tmp_path))
        monkeypatch.setattr(sys, "executable", "/env/bin/python")
        monkeypatch.setattr(installation, "_read_metadata", metadata.get)
        monkeypatch.setattr(installation, "find_spec", modules.__contains__)

    return install


@pytest.mark.parametrize(
    ("origin", "requirement"),
    [
        (GIT, "'driftwarden[deploy] @ git+https://git.example.com/drift.git@0a1b2c'"),
        (WHEEL, "'driftwarden[deploy] @ file:///opt/driftwarden.whl'"),
        (CLONE, "--editable '/home/ann/my clone[deploy]'"),
        (None, f"'driftwarden[deploy]=={__version__}'"),
    ],
)
def test_extra_comes_from_the_same_source(install, origin, requirement):
    install(origin)
    assert format_extra_command("deploy") == f"{PIP} {requirement}"


@pytest.mark.parametrize(
    ("installer", "marker", "command"),
    [
        ("uv", "uv-receipt.toml", f"uv tool install --force --python 3.{sys.version_info.minor}"),
        ("pip", "pipx_metadata.json", "pipx install --force"),
        ("uv", "pyvenv.cfg", "uv pip install --python /env/bin/python"),
    ],
)
def test_command_has_the_same_installer_and_keeps_the_other_extras(install, installer, marker, command):
    install(WHEEL, installer=installer, marker=marker, modules=("samtranslator",))
    assert (
        format_extra_command("deploy") == f"{command} 'driftwarden[deploy,sam] @ file:///opt/driftwarden.whl'"
    )


@pytest.mark.parametrize(
    ("origin", "advice"),
    [
        (
            GIT,
            "'driftwarden @ git+https://git.example.com/drift.git@COMMIT'` with the commit of version 2.0.0",
        ),
        (WHEEL, "'driftwarden @ URL'` with the URL of version 2.0.0's wheel or commit"),
        (None, "driftwarden==2.0.0`"),
    ],
)
def test_upgrade_does_not_name_the_installed_version(install, origin, advice):
    install(origin)
    assert advise_upgrade("2.0.0") == f"run `{PIP} {advice}"
