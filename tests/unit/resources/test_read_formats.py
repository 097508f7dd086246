"""A change to what a reader returns needs a higher format number, or an upgrade gives false alarms."""

from dataclasses import replace
from typing import Any

import pytest

from driftwarden.resources import registry
from driftwarden.resources.spec.prop import Prop
from scripts.generate.stored_reads import (
    Sample,
    compute_fingerprint,
    format_advice,
    list_forgotten,
    list_specs,
    load_fingerprints,
    load_samples,
)

SPECS, RECORDED = list_specs(), load_fingerprints()
QUEUE = SPECS["AWS::SQS::Queue"]


@pytest.fixture(scope="module")
def samples() -> dict[str, list[Sample]]:
    return load_samples()


@pytest.mark.slow
def test_format_numbers_match_the_stored_reads(samples: dict[str, list[Sample]]) -> None:
    problems = []
    for name, spec in SPECS.items():
        current, recorded = compute_fingerprint(spec, samples.get(name, [])), RECORDED.get(name)
        is_unsampled = name not in samples and (spec.has_reader or spec.supplement)
        if forgotten := list_forgotten(spec, recorded, current):
            problems.append(format_advice(spec, forgotten))
        elif is_unsampled or current["formats"] != (recorded["formats"] if recorded else {}):
            problems.append(f"The stored reads of {name} are out of date. Run `make schemas`.")
    assert not problems, "\n".join(problems)


@pytest.mark.parametrize(
    ("name", "formats", "forgotten"),
    [
        ("DelaySeconds", {}, ["DelaySeconds"]),
        ("DelaySeconds", {"VisibilityTimeout": 99}, ["DelaySeconds"]),
        ("DelaySeconds", {"DelaySeconds": 99}, []),
        ("DelaySeconds", {"*": 99}, []),
        ("NewProperty", {}, ["NewProperty"]),
    ],
)
def test_changed_output_needs_the_number_of_its_property(
    samples: dict[str, list[Sample]], name: str, formats: dict[str, int], forgotten: list[str]
) -> None:
    spec = replace(QUEUE, properties={**QUEUE.properties, name: Prop(read=lambda _: 7)}, read_formats=formats)
    current = compute_fingerprint(spec, samples[spec.name])
    assert list_forgotten(spec, RECORDED[spec.name], current) == forgotten


def test_reader_that_replaces_cloud_control_changes_every_property(samples: dict[str, list[Sample]]) -> None:
    assert list_forgotten(QUEUE, None, compute_fingerprint(QUEUE, samples[QUEUE.name])) == ["*"]


def test_value_that_captures_no_longer_omit_needs_a_number() -> None:
    spec = registry.get_declaration("AWS::MemoryDB::Cluster")
    assert spec
    current = compute_fingerprint(spec, [])
    earlier: Any = current | {"omitted": ["NumShards"]}
    assert list_forgotten(spec, earlier, current) == ["NumShards"]
    assert 'read_formats={"NumShards": 1} in resources/services/memorydb.py' in format_advice(
        spec, ["NumShards"]
    )
