"""The weekly check for new versions of cdkd's state."""

from pathlib import Path

import pytest
from pydantic.alias_generators import to_camel

from driftwarden.state.cdkd.fields import FIELDS, USED
from driftwarden.state.cdkd.schema import NEWEST_VERSION, ProvenanceEntry, ResourceRow, StackBody, StateModel
from scripts.check_cdkd_versions import find_problem
from tests.support.paths import ROOT

INTERFACES = """
export interface StackState {
  resources: Record<string, ResourceState>;
  /*
  inComment: string;
  */
}
export interface ResourceState {
  physicalId: string; // More fields
}
export interface Note {
  readonly text?: string;
}
"""


@pytest.mark.parametrize(
    ("constants", "problem"),
    [
        ({"LEGACY": 1, "CURRENT": NEWEST_VERSION}, ""),
        ({"CURRENT": NEWEST_VERSION + 1}, f"cdkd has state version {NEWEST_VERSION + 1}, but"),
        ({"CURRENT": NEWEST_VERSION, "WITH_NEW_FIELD": 99}, "cdkd has state version 99, but"),
        ({"LEGACY": 1}, "STATE_SCHEMA_VERSION_CURRENT was not found"),
    ],
)
def test_check_fails_for_a_new_or_missing_version(
    tmp_path: Path, constants: dict[str, int], problem: str
) -> None:
    (tmp_path / "src/types").mkdir(parents=True)
    lines = (f"export const STATE_SCHEMA_VERSION_{name}: Version = {n};" for name, n in constants.items())
    (tmp_path / "src/types/state.ts").write_text("\n".join(lines))
    (tmp_path / "src/types/fields.ts").write_text(INTERFACES)
    found = find_problem(tmp_path)
    assert found.startswith(problem) if problem else not found


@pytest.mark.parametrize(
    ("interfaces", "problem"),
    [
        (INTERFACES.replace("// More fields", "\n  late?: true;"), "new fields: ResourceState.late. "),
        (INTERFACES.replace("string; // More fields", "Note;"), "new fields: Note.text. "),
        (INTERFACES.replace("ResourceState {", "Row {"), "were not found"),
    ],
)
def test_check_fails_for_a_new_field(tmp_path: Path, interfaces: str, problem: str) -> None:
    (tmp_path / "src/types").mkdir(parents=True)
    version = f"export const STATE_SCHEMA_VERSION_CURRENT = {NEWEST_VERSION};"
    (tmp_path / "src/types/state.ts").write_text(version + interfaces)
    assert problem in find_problem(tmp_path)


@pytest.mark.parametrize(
    ("model", "interface"),
    [(StackBody, "StackState"), (ResourceRow, "ResourceState"), (ProvenanceEntry, "ReferenceProvenance")],
)
def test_each_parsed_field_is_listed_as_used(model: type[StateModel], interface: str) -> None:
    assert {FIELDS[interface][to_camel(name)] for name in model.model_fields} == {USED}


def test_documentation_names_the_versions() -> None:
    page = ROOT / "docs/reference/cdkd.md"
    assert f"state versions 1 to {NEWEST_VERSION}" in page.read_text(encoding="utf-8")
