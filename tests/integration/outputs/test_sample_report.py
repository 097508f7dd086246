"""The JSON report in the reference is what a scanner stores, with fields left out."""

import json
import re
from typing import Any

from tests.support.docs.guides import read_blocks
from tests.support.memory.fixtures import memory_environment
from tests.support.ui.deployment import MemoryDeployment, empty, shop

__all__ = ["empty", "memory_environment", "shop"]

TIME = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ")


def select_fields(stored: Any, sample: Any) -> Any:
    """Return `stored` with only the keys that `sample` has, and with its times."""
    if isinstance(sample, dict):
        return {key: select_fields(stored[key], value) for key, value in sample.items()}
    if isinstance(sample, list):
        return [select_fields(*pair) for pair in zip(stored, sample, strict=True)]
    if isinstance(sample, str) and TIME.fullmatch(sample) and TIME.fullmatch(stored):
        return sample
    return stored


def test_guide_shows_a_real_report(shop: MemoryDeployment) -> None:
    shop.drift(role="ops", VisibilityTimeout=60)
    stored = json.loads(shop.account.objects["latest/123456789012/us-east-1/cfn.Shop.json"])
    (sample,) = map(json.loads, read_blocks("docs/reference/reports.md", "Read a JSON report", "json"))
    assert select_fields(stored, sample) == sample
