"""The custom service model loader behaves like botocore's."""

from __future__ import annotations

from typing import Any

import pytest
from botocore.exceptions import UnknownServiceError
from botocore.loaders import Loader
from botocore.session import get_session

from driftwarden.aws.model_loader import install_model_loader


@pytest.fixture
def file_loader() -> Any:
    return install_model_loader(get_session()).get_component("data_loader").file_loader


@pytest.mark.parametrize("service", ["ec2", "iam", "s3", "sqs"])
def test_models_match_botocore(file_loader: Any, service: str) -> None:
    for kind in ("service-2", "paginators-1", "endpoint-rule-set-1"):
        expected = Loader().load_service_model(service, kind)
        assert Loader(file_loader=file_loader).load_service_model(service, kind) == expected


def test_missing_file_returns_none(file_loader: Any) -> None:
    assert file_loader.load_file("/nowhere/service-2") is None


def test_lookup_does_not_list_all_services(monkeypatch: pytest.MonkeyPatch) -> None:
    def look(*_: Any) -> None:
        raise AssertionError("all services were listed")

    monkeypatch.setattr(Loader, "list_available_services", look)
    client = install_model_loader(get_session()).create_client("sqs", region_name="eu-west-1")
    assert client.can_paginate("list_queues")


def test_models_are_cached_across_sessions(monkeypatch: pytest.MonkeyPatch) -> None:
    install_model_loader(get_session()).create_client("sqs", region_name="eu-west-1")
    monkeypatch.setattr("driftwarden.aws.model_loader._OrjsonFileLoader.load_file", None)
    client = install_model_loader(get_session()).create_client("sqs", region_name="eu-west-1")
    assert client.can_paginate("list_queues")


def test_unknown_service_error_lists_valid_services() -> None:
    with pytest.raises(UnknownServiceError, match=r"'sqz'.* sqs"):
        install_model_loader(get_session()).create_client("sqz", region_name="eu-west-1")


def test_all_services_can_still_be_listed() -> None:
    listed = install_model_loader(get_session()).get_available_services()
    assert {"s3", "sqs"} < set(listed)
    assert list(listed) == Loader().list_available_services("service-2")
