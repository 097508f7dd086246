"""A finding ends when the template and the resource have both dropped its value."""

from collections.abc import Callable
from typing import Any

import pytest

from tests.support.scan.captures import SOURCES, WatchedResource
from tests.support.scanners import make_record

VALUES: dict[str, Callable[[str], dict[str, Any]]] = {
    "tag": lambda text: {"Tags": [{"Key": "Team", "Value": text}]},
    "text": lambda text: {"Description": text},
    "variable": lambda text: {"Environment": {"Variables": {"MODE": text}}},
}


@pytest.mark.parametrize("source", SOURCES)
@pytest.mark.parametrize("name", VALUES)
def test_edit_that_a_deploy_captured_ends_when_both_drop_the_value(source: str, name: str) -> None:
    build = VALUES[name]
    declared = {"Timeout": 5} | build("web")
    watched = WatchedResource(source, make_record("Lambda::Function", declared), declared)
    watched.scan()
    assert watched.scan({"Timeout": 5} | build("data"))
    watched.deploy({"Timeout": 6} | build("web"), {"Timeout": 6} | build("data"))
    assert watched.scan()

    without = {"Timeout": 6, "Tags": [], "Description": ""}
    assert watched.scan(without)
    watched.deploy({"Timeout": 6}, without)
    assert watched.scan() == watched.scan() == []
