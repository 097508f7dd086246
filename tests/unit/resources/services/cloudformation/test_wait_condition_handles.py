"""CloudFormation's own resources."""

from driftwarden.core.model import LiveResource
from tests.support.resources.responses import ResourceReader, StubResponses


def test_wait_condition_handle_needs_no_api_call(responses: StubResponses, read: ResourceReader) -> None:
    assert read("AWS::CloudFormation::WaitConditionHandle", "handle") == LiveResource({})
    assert responses.calls == []
