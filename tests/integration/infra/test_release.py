"""The release notes and the workflows agree with the package."""

import re
import tomllib

import pytest

from driftwarden.version import __version__
from driftwarden_cdk.assets.bundling import LAMBDA_TARGET
from scripts.release_notes import CHANGELOG, build_notes
from tests.support.paths import ROOT

TAG, URL = f"v{__version__}", "https://example.com/driftwarden"


def test_notes_are_the_section_of_this_version_with_absolute_links() -> None:
    section = "### Added\n\n- [Keep]({}docs/keep.md#sam) for [SAM](https://example.com/sam)."
    changelog = (
        f"## [Unreleased]\n\nNext.\n\n## [{__version__}] - 2026-01-31\n\n{section}\n\n## [0.1.0]\n\nOld.\n"
    )
    assert build_notes(changelog.format(""), TAG, URL) == section.format(f"{URL}/blob/{TAG}/")


def test_tag_of_another_version_is_refused() -> None:
    with pytest.raises(SystemExit, match=f"Use the tag {TAG}"):
        build_notes(CHANGELOG.read_text(encoding="utf-8"), f"{TAG}1", URL)


@pytest.mark.parametrize("heading", ["Unreleased", __version__])
def test_version_without_notes_is_refused(heading: str) -> None:
    with pytest.raises(SystemExit, match="has no text"):
        build_notes(f"## [{heading}]\n\n## [0.1.0]\n\nOld.\n", TAG, URL)


def test_workflows_use_the_oldest_and_newest_python_and_that_of_the_lambda_runtime() -> None:
    def list_versions(name: str) -> set[str]:
        workflow = (ROOT / ".github" / "workflows" / name).read_text(encoding="utf-8")
        return set(re.findall(r'(?:python|")(3\.\d+)', workflow))

    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    oldest = project["requires-python"].removeprefix(">=")
    assert list_versions("ci.yml") == {oldest, LAMBDA_TARGET.version, "3.15"}
    assert list_versions("release.yml") == list_versions("test-release.yml") == set()
    assert (ROOT / ".python-version").read_text(encoding="utf-8").strip() == LAMBDA_TARGET.version
