"""Results for a stubbed scan."""

from typing import Any

from driftwarden.core.difference import Difference
from driftwarden.core.model import Outcome
from tests.support.reports.builders import ScannedResource, make_resource


def make_bucket(outcome: Outcome, logical_id: str = "Bucket", **more: Any) -> ScannedResource:
    return make_resource(logical_id=logical_id, resource_type="AWS::S3::Bucket", outcome=outcome, **more)


CLEAN = make_bucket(Outcome.CLEAN)
DRIFTED = make_bucket(
    Outcome.DRIFTED, changes=(Difference(path=("Status",), expected="Enabled", live="Suspended"),)
)
