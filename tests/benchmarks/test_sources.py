"""Measure `driftwarden drift` on the same 300 resources, from CloudFormation and from cdkd."""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import replace
from typing import Any, Final

import pytest

from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.scan.sources import open_source
from scripts.emulator.assembly import create_stack
from scripts.emulator.sample_stacks import STATE_BUCKET
from scripts.emulator.server import REGION
from tests.benchmarks.history import append_history
from tests.benchmarks.mixed_stack import build_template, capture, create_unlimited_access
from tests.benchmarks.proxied_emulator import ProxiedEmulator, Usage, start_proxied_emulator

STACK: Final = StackRef("Mixed300", REGION, SourceKind.CLOUDFORMATION)


def recreate_topics(sns: Any) -> None:
    """Unlike AWS, the emulator's CloudFormation gives each topic a display name and a public policy."""
    for topic in sns.list_topics()["Topics"]:
        sns.delete_topic(**topic)
        sns.create_topic(Name=topic["TopicArn"].rpartition(":")[2])


@pytest.fixture(scope="module")
def proxied() -> Iterator[ProxiedEmulator]:
    with start_proxied_emulator() as target, target.emulator.as_environment():
        template = target.emulator.folder / "template.json"
        template.write_text(json.dumps(build_template()))
        create_stack(target.emulator, STACK.name, template, STATE_BUCKET)
        recreate_topics(target.emulator.client("sns"))
        access = create_unlimited_access()
        records = open_source(STACK.source, access.clients).load(STACK).records.values()
        target.save_state([capture(replace(record, cdkd_capture={}), access) for record in records])
        yield target


@pytest.mark.parametrize("milliseconds", [0, 40])
def test_cloudformation_against_cdkd(
    benchmark: Any, proxied: ProxiedEmulator, milliseconds: int, capsys: pytest.CaptureFixture[str]
) -> None:
    proxied.call_proxy(f"/delay/{milliseconds}")
    runs: dict[SourceKind, list[Usage]] = {source: [] for source in SourceKind}

    def scan_both() -> None:
        for source, usages in runs.items():
            usages.append(proxied.scan(300, "--source", source, "--strict"))

    benchmark.pedantic(scan_both, rounds=5, iterations=1)
    cdkd, cloudformation = (min(usages, key=lambda used: used.seconds) for usages in runs.values())
    ratio = round(cloudformation.seconds / cdkd.seconds, 2)
    # The scans wait for the same quota, so the CPU time shows the difference better.
    cdkd_cpu, cloudformation_cpu = (min(used.cpu for used in usages) for usages in runs.values())
    cpu_ratio = round(cloudformation_cpu / cdkd_cpu, 2)
    append_history(
        f"CloudFormation against cdkd, 300 resources at {milliseconds} ms",
        seconds=round(cloudformation.seconds, 2),
        requests=cloudformation.requests,
        memory=cloudformation.memory,
        ratio=ratio,
        cpu_ratio=cpu_ratio,
    )
    with capsys.disabled():
        print(f"\nAt {milliseconds} ms, CloudFormation takes {ratio} times as long as cdkd (goal: 1.2)")
        print(f"  and {cpu_ratio} times the CPU time")
        print(f"  CloudFormation: {cloudformation}\n  cdkd: {cdkd}")
    assert cloudformation.requests <= cdkd.requests + 10
    assert cloudformation.memory < 128
