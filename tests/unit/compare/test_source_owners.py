"""Security group rules whose source is a group of another account."""

from typing import Any

import pytest

from tests.support.scan.captures import SOURCES, WatchedResource
from tests.support.scanners import make_record

OWNER = "SourceSecurityGroupOwnerId"
UNOWNED = {"IpProtocol": "tcp", "FromPort": 443, "ToPort": 443, "SourceSecurityGroupId": "sg-0peer"}
DECLARED = UNOWNED | {OWNER: "444455556666"}


@pytest.mark.parametrize("source", SOURCES)
@pytest.mark.parametrize("is_inline", [True, False], ids=["inline", "separate"])
@pytest.mark.parametrize("deployed", [DECLARED, UNOWNED], ids=["peering", "transit-gateway"])
@pytest.mark.parametrize(
    ("live", "has_drift"),
    [
        (UNOWNED, False),
        (DECLARED, False),
        (UNOWNED | {"SourceSecurityGroupId": "sg-0other"}, True),
        (UNOWNED | {OWNER: "777788889999"}, True),
    ],
    ids=["no-owner", "same-owner", "other-group", "other-owner"],
)
def test_owner_is_compared_if_ec2_returns_it(
    source: str, is_inline: bool, deployed: Any, live: Any, has_drift: bool
) -> None:
    def wrap(rule: Any) -> dict[str, Any]:
        if is_inline:
            return {"SecurityGroupIngress": [rule]}
        return {"GroupId": "sg-0web", **rule}

    kind = "EC2::SecurityGroup" if is_inline else "EC2::SecurityGroupIngress"
    resource = WatchedResource(source, make_record(kind, wrap(DECLARED), physical_id="sgr-1"), wrap(deployed))
    assert resource.scan() == []
    report = resource.build_report(wrap(live))
    assert (bool(report.findings), report.resources[0].gaps) == (has_drift, ())
