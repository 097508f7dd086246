"""Reading the outputs of a deployment whose scanners are running."""

from io import BytesIO
from unittest.mock import MagicMock, Mock

from scripts.emulator.deployment import Deployment


def test_dump_skips_an_object_that_is_deleted_after_the_listing() -> None:
    s3 = MagicMock(exceptions=Mock(NoSuchKey=KeyError))
    page = {"Contents": [{"Key": "running/Shop"}, {"Key": "snapshots/Shop"}]}
    s3.get_paginator().paginate.return_value = [page]
    s3.get_object.side_effect = [KeyError(), {"Body": BytesIO(b"snapshot")}]
    deployment = Deployment(Mock(client=lambda _: s3))
    deployment.outputs = {"ReportsBucket": "reports"}
    assert deployment.dump_reports_bucket() == "snapshot"
