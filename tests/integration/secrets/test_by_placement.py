"""Each canary is absent from all outputs with masking, and present in at least one without it."""

import json
from collections.abc import Callable, Iterable

import pytest

from driftwarden.cli.output.formats import FORMATS
from tests.support.leaks.canaries import ENCODINGS, make_canary, plant_canaries
from tests.support.leaks.decoding import list_decodings
from tests.support.leaks.harness import STACK, LeakHarness, Outputs, disable_redaction
from tests.support.leaks.pattern_canaries import ENCODED_PARTS, PATTERN_CASES, format_canary

Leaks = Callable[[str, str], bool]

KNOWN = {
    name: make_canary(name)
    for name in ("rotated", "rotated-url", "rotated-token", "rotated-doc", "in-list", "in-command", "noecho",
                 "custom", "deep", "env-2", "env-key-2", "env-new", "pair-2", "tag-2", "json-2", "assigned",
                 "in-url", "api-key-2", "noecho-name", "noecho-bucket", "unresolved-name", "joined")
}  # fmt: skip
PLACEMENTS: dict[str, str] = {
    **KNOWN,
    **{name: text for name, text in ENCODINGS.items() if "base64" not in name},
    **{name: text for name, text in ENCODED_PARTS.items() if name != "compressed"},
    **{
        name: format_canary(name)
        for name in PATTERN_CASES
        if "user data" not in name and name != "cloud-config"
    },
    **{name: PATTERN_CASES[name][:60] for name in ("user data", "compressed user data", "cloud-config")},
}
"""The search string for each placement. Encoded documents are identified by a prefix."""


def collect_outputs(harness: LeakHarness) -> Outputs:
    """Return the outputs of a scan, a dry run and an approval request."""
    outputs = {
        "text output": harness.run_cli("drift", STACK, "--verbose"),
        "in JSON": harness.run_cli("drift", STACK, "--json", "--undeclared", "drift"),
        **{
            name: harness.run_cli("drift", STACK, "--format", name, "--undeclared", "report")
            for name in FORMATS
        },
        "plan": harness.run_cli("drift", STACK, "--revert", "--dry-run"),
        **harness.run_scanner(),
    }
    gate = harness.run_gate()
    for _ in range(2):
        outputs |= next(gate)[1]
    return {name: text for name, text in outputs.items() if not name.endswith(("printed", "log", "answer"))}


def count_occurrences(outputs: Outputs, values: Iterable[str]) -> dict[str, int]:
    """Count the outputs that contain each value, in any encoding."""
    texts = ["\n".join((text, *list_decodings(text))).lower() for text in outputs.values()]
    variants_by_value = {
        value: {value.lower(), json.dumps(value, ensure_ascii=False)[1:-1].lower()} for value in values
    }
    return {
        value: sum(any(variant in text for variant in variants) for text in texts)
        for value, variants in variants_by_value.items()
    }


@pytest.fixture
def planted(harness: LeakHarness) -> LeakHarness:
    plant_canaries(harness)
    harness.resources = {
        n: row for n, row in harness.resources.items() if isinstance(row, dict) and "properties" in row
    }
    harness.save()
    return harness


def test_no_placement_shows_in_any_output(planted: LeakHarness) -> None:
    counts = count_occurrences(collect_outputs(planted), PLACEMENTS.values())
    assert {value for value, count in counts.items() if count} == set()


def test_every_placement_would_show_without_masking(
    planted: LeakHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    disable_redaction(monkeypatch, frozenset({"*"}))
    monkeypatch.setattr(
        "driftwarden.secrets.output.findings.mask_value", lambda _path, value, *_, **__: value
    )
    monkeypatch.setattr("driftwarden.secrets.output.physical_ids._has_secret_name", lambda _: False)
    counts = count_occurrences(collect_outputs(planted), PLACEMENTS.values())
    assert {name for name, value in PLACEMENTS.items() if not counts[value]} == set()


def test_requests_contain_no_masks_or_stray_secrets(planted: LeakHarness, leaks: Leaks) -> None:
    planted.run_cli("drift", STACK, "--revert", "--yes")
    planted.run_cli("drift", STACK, "--accept", "--yes")
    updates = [params for operation, params in planted.requests if operation == "UpdateResource"]
    assert len(updates) > 10
    assert [params for params in updates if "***" in params or "{{resolve:" in params] == []
    allowed_operations = {"UpdateResource", "GetResource", "PutObject"}
    others = [params for operation, params in planted.requests if operation not in allowed_operations]
    assert len(others) > 10
    # Child listings address their parent by its physical id, which may be derived from a secret.
    for row in planted.resources.values():
        others = [params.replace(json.dumps(row["physicalId"]), '""') for params in others]
    assert [params for params in others if leaks(params, "kanari")] == []
