"""Answers the reads that moto lacks as an endpoint without the operation does. moto would raise."""

import sys
from typing import Any, Final

from botocore.awsrequest import AWSResponse

_XML_ERROR: Final = "<ErrorResponse><Error><Code>InvalidAction</Code></Error></ErrorResponse>"
_JSON_ERROR: Final = '{"__type": "InvalidAction"}'
_ERRORS: Final = {
    "codebuild.GetResourcePolicy": _JSON_ERROR,
    "codecommit.GetRepositoryTriggers": _JSON_ERROR,
    "efs.DescribeReplicationConfigurations": _JSON_ERROR,
    "emr.GetAutoTerminationPolicy": _JSON_ERROR,
    "emr.GetManagedScalingPolicy": _JSON_ERROR,
    "fsx.DescribeVolumes": _JSON_ERROR,
    "iam.ListServiceSpecificCredentials": _XML_ERROR,
    "route-53.ListVPCAssociationAuthorizations": _XML_ERROR,
    "sns.GetDataProtectionPolicy": _XML_ERROR,
    "ssm.GetResourcePolicies": _JSON_ERROR,
    "ssm.ListAssociations": _JSON_ERROR,
    "wafv2.GetWebACLForResource": _JSON_ERROR,
}


def reject_unimplemented_reads() -> None:
    """Wrap moto's request handler, if a collected test uses moto."""
    if "moto" not in sys.modules:
        return
    from moto.core.botocore_stubber import BotocoreStubber, MockRawResponse

    respond = BotocoreStubber.__call__

    def respond_or_reject(stubber: Any, event_name: str, request: Any, **arguments: Any) -> Any:
        body = _ERRORS.get(event_name.removeprefix("before-send."))
        if body and stubber.enabled:
            return AWSResponse(request.url, 400, {"x-amzn-requestid": "0"}, MockRawResponse(body))
        return respond(stubber, event_name, request, **arguments)

    BotocoreStubber.__call__ = respond_or_reject  # type: ignore[assignment, method-assign]
