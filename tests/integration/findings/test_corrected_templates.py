"""What happens to an open finding when an upgrade resolves a template or rates an edit differently."""

import json
from typing import Any
from unittest.mock import patch

import pytest

from tests.support.memory.single_resource import SingleResource

BLOCK = {"Fn::Select": [1, {"Fn::Cidr": ["2001:db8::/56", 2, 64]}]}
short_blocks = patch("driftwarden.state.template.functions._format_subnet", str)


def list_findings(resource: SingleResource) -> list[dict[str, Any]]:
    (history,) = (body for key, body in resource.account.objects.items() if key.startswith("findings/"))
    return list(json.loads(history)["findings"])


def test_false_finding_about_an_ipv6_block_closes_without_a_revert(monkeypatch: pytest.MonkeyPatch) -> None:
    parameter = SingleResource(monkeypatch, "AWS::SSM::Parameter", {"Value": BLOCK})
    live = {"Value": "2001:db8:0:1:0:0:0:0/64"}
    with short_blocks:
        assert len(parameter.scan(live)) == 1
    parameter.scan(live)
    assert [finding["state"] for finding in list_findings(parameter)] == ["declared"]


def test_real_edit_of_an_ipv6_block_stays_open_without_an_alert(monkeypatch: pytest.MonkeyPatch) -> None:
    parameter = SingleResource(monkeypatch, "AWS::SSM::Parameter", {"Value": BLOCK})
    with short_blocks:
        assert len(parameter.scan({"Value": "::/0"})) == 1
    assert parameter.scan({"Value": "::/0"}) == []
    assert [finding["state"] for finding in list_findings(parameter)] == ["persisting"]


def test_lower_rating_of_a_users_word_leaves_the_finding_open(monkeypatch: pytest.MonkeyPatch) -> None:
    parameter = SingleResource(monkeypatch, "AWS::SSM::Parameter", {"Value": '{"access":"staff"}'})
    live = {"Value": '{"access":"everyone"}'}
    with patch("driftwarden.severity.leaves.inference.drop_own_names", lambda leaf, _: leaf):
        assert [finding["severity"]["level"] for finding in parameter.scan(live)] == ["critical"]
    assert parameter.scan(live) == []
    assert [finding["state"] for finding in list_findings(parameter)] == ["persisting"]
