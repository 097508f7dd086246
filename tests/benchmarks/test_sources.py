"""Measure `driftwarden drift` on the same 300 resources, from CloudFormation and from cdkd."""

import json
from collections.abc import Iterator
from dataclasses import asdict, replace
from typing import Any, Final

import pytest

from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.scan.sources import open_source
from scripts.emulator.assembly import create_stack
from scripts.emulator.sample_stacks import STATE_BUCKET
from scripts.emulator.server import REGION, Emulator
from tests.benchmarks.figures import Record
from tests.benchmarks.mixed_stack import RESOURCES, build_template, capture, create_unlimited_access
from tests.benchmarks.proxied_emulator import ProxiedEmulator, start_proxy
from tests.benchmarks.sizes import choose

STACK: Final = StackRef(f"Mixed{RESOURCES}", REGION, SourceKind.CLOUDFORMATION)


def recreate_topics(sns: Any) -> None:
    """Unlike AWS, the emulator's CloudFormation gives each topic a display name and a public policy."""
    for topic in sns.list_topics()["Topics"]:
        sns.delete_topic(**topic)
        sns.create_topic(Name=topic["TopicArn"].rpartition(":")[2])


@pytest.fixture(scope="module")
def proxied(emulator: Emulator) -> Iterator[ProxiedEmulator]:
    with start_proxy(emulator) as target, target.emulator.as_environment():
        template = target.emulator.folder / "template.json"
        template.write_text(json.dumps(build_template()))
        create_stack(target.emulator, STACK.name, template, STATE_BUCKET)
        recreate_topics(target.emulator.client("sns"))
        access = create_unlimited_access()
        records = open_source(STACK.source, access.clients).load(STACK).records.values()
        target.save_state([capture(replace(item, cdkd_capture={}), access) for item in records])
        yield target


@pytest.mark.parametrize("milliseconds", choose(tiny=[40], full=[0, 40]))
def test_cloudformation_against_cdkd(record: Record, proxied: ProxiedEmulator, milliseconds: int) -> None:
    proxied.call_proxy(f"/delay/{milliseconds}")
    cdkd, cloudformation = (
        proxied.scan(RESOURCES, "--source", source, "--strict")
        for source in (SourceKind.CDKD, SourceKind.CLOUDFORMATION)
    )
    record(
        f"CloudFormation against cdkd, 300 resources at {milliseconds} ms",
        **asdict(cloudformation),
        ratio=round(cloudformation.seconds / cdkd.seconds, 2),
        # The scans wait for the same quota, so the CPU time shows the difference better.
        cpu_ratio=round(cloudformation.cpu_seconds / cdkd.cpu_seconds, 2),
        more_requests=cloudformation.requests - cdkd.requests,
    )
    assert cloudformation.requests <= cdkd.requests + 10
