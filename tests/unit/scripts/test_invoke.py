"""How `make invoke` chooses a stack and loads a function's settings. The end-to-end tests run the events."""

import os
import sys
from pathlib import Path
from typing import Any
from unittest.mock import Mock, patch
from zipfile import ZipFile

import pytest

from driftwarden.core.errors import ConfigurationError, UsageError
from driftwarden.core.stacks import SourceKind, StackId
from scripts.invoke import load_settings, select_stack


def build_stack(name: str, region: str = "eu-west-1") -> StackId:
    return StackId("123456789012", region, name, SourceKind.CDKD)


@pytest.mark.parametrize(
    ("watched", "name", "selected"),
    [
        (["Shop", "Billing"], "Shop", "Shop"),
        (["Shop", "Billing"], "Shop~Payments", "Shop~Payments"),
        (["Webshop"], "Shop", "Webshop"),
        (["Webshop", "Webshop~Payments"], "Shop~Payments", "Webshop~Payments"),
    ],
)
def test_sample_names_a_watched_stack(watched: list[str], name: str, selected: str) -> None:
    event = {"stack": name, "region": "us-east-1"}
    assert select_stack([*map(build_stack, watched)], event) == build_stack(selected)


@pytest.mark.parametrize(("watched", "name"), [(["Webshop", "Billing"], "Shop"), (["Webshop"], "Billing")])
def test_unwatched_stack_is_refused(watched: list[str], name: str) -> None:
    with pytest.raises(UsageError, match=f"does not watch {name}"):
        select_stack([*map(build_stack, watched)], {"stack": name})


def test_region_chooses_between_stacks_of_one_name() -> None:
    watched = [build_stack("Shop"), build_stack("Shop", "us-west-2")]
    assert select_stack(watched, {"stack": "Shop", "region": "us-west-2"}) == watched[1]
    with pytest.raises(UsageError, match="Several watched stacks"):
        select_stack(watched, {"stack": "Shop", "region": "us-east-1"})


def test_settings_come_from_the_variables_and_the_second_layer(tmp_path: Path) -> None:
    archive = tmp_path / "layer.zip"
    with ZipFile(archive, "w") as layer:
        layer.writestr("python/driftwarden_settings/stacks.json", "{}")
    clients = Mock(region="eu-west-1")
    get_layer = clients.retrying_client.return_value.get_layer_version_by_arn
    get_layer.return_value = {"Content": {"Location": archive.as_uri()}}
    function: dict[str, Any] = {
        "Environment": {"Variables": {"REPORTS_BUCKET": "reports"}},
        "Layers": [{"Arn": "dependencies"}, {"Arn": "settings"}],
    }
    with patch.dict(os.environ), patch.object(sys, "path", [*sys.path]):
        load_settings(function, clients, tmp_path)
        assert (os.environ["REPORTS_BUCKET"], os.environ["AWS_REGION"]) == ("reports", "eu-west-1")
        assert Path(sys.path[-1], "driftwarden_settings", "stacks.json").read_text() == "{}"
    get_layer.assert_called_once_with(Arn="settings")


def test_undecrypted_environment_names_the_permission(tmp_path: Path) -> None:
    function = {"FunctionName": "scanner", "Environment": {"Error": {"ErrorCode": "AccessDeniedException"}}}
    with pytest.raises(ConfigurationError, match="Allow kms:Decrypt"):
        load_settings(function, Mock(), tmp_path)
