"""Our loader gives the service models that botocore's own gives."""

import json

import pytest
from botocore.exceptions import UnknownServiceError
from botocore.loaders import Loader

from driftwarden.aws.service_models import get_model_loader
from driftwarden.aws.sessions import create_session
from tests.support.cli.runner import use_fake_credentials


@pytest.mark.parametrize("type_name", ["service-2", "paginators-1", "endpoint-rule-set-1"])
@pytest.mark.parametrize("service", ["s3", "sqs", "logs"])
def test_model_equals_botocores(service, type_name):
    # A new loader, because an S3 client edits the model in the shared one.
    loaded = get_model_loader.__wrapped__(None).load_service_model(service, type_name)
    assert json.dumps(loaded) == json.dumps(Loader().load_service_model(service, type_name))


def test_service_without_paginators_or_waiters_has_a_client(monkeypatch):
    use_fake_credentials(monkeypatch)
    client = create_session(None).client("sts", region_name="us-east-1")
    assert not client.can_paginate("get_caller_identity")
    assert client.waiter_names == []


def test_unknown_service_is_named():
    with pytest.raises(UnknownServiceError, match="Unknown service: 'sqz'"):
        get_model_loader(None).load_service_model("sqz", "service-2")


def test_model_in_the_data_path_comes_first(tmp_path):
    folder = tmp_path / "sqs" / "2012-11-05"
    folder.mkdir(parents=True)
    (folder / "service-2.json").write_text('{"version": "patched"}')
    assert get_model_loader(str(tmp_path)).load_service_model("sqs", "service-2")["version"] == "patched"
