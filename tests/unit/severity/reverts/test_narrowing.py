"""An edit or a revert that only narrows access is not described as opening it."""

from typing import Any

import pytest

from driftwarden.core.model import Acceptance, ResourceState
from driftwarden.severity.reverts.revert_concerns import may_reopen
from tests.support.reverts.offline import plan_findings, scan, scan_case
from tests.support.scanners import make_record, scan_offline


def build_paths(*values: str) -> dict[str, Any]:
    return {"Field": "path-pattern", "PathPatternConfig": {"Values": list(values)}}


OFFICE = {"Field": "source-ip", "SourceIpConfig": {"Values": ["198.51.100.0/24"]}}
ADMIN = build_paths("/admin/*")
MORE = build_paths("/admin/*", "/metrics")


@pytest.mark.parametrize(
    ("actions", "declared", "live", "is_marked"),
    [
        (["forward"], [ADMIN, OFFICE], [MORE], False),
        (["fixed-response"], [ADMIN, OFFICE], [MORE], True),
        (["authenticate-oidc", "forward"], [ADMIN, OFFICE], [MORE], True),
        (["fixed-response"], [ADMIN], [MORE], True),
        (["forward"], [ADMIN], [ADMIN, OFFICE], True),
        (["forward"], [MORE], [ADMIN, OFFICE], True),
    ],
    ids=["limit put back", "block", "sign-in", "blocked path", "limit removed", "limit removed, path added"],
)
def test_listener_rule_is_marked_unless_it_only_forwards_fewer_requests(
    actions: list[str], declared: list[Any], live: list[Any], is_marked: bool
) -> None:
    common = {"Actions": [{"Type": name} for name in actions]}
    record = make_record("ElasticLoadBalancingV2::ListenerRule", common | {"Conditions": declared})
    details = scan(record, common | {"Conditions": live})
    (finding,) = details.report.findings
    (change,) = plan_findings(details).resources[0].changes
    assert (change.reopens_access, may_reopen(finding)) == (is_marked, is_marked)


@pytest.mark.parametrize(
    ("kind", "path", "declared", "is_marked"),
    [
        ("ApiGatewayV2::Authorizer", "JwtConfiguration.Audience", ["web"], False),
        ("CloudFront::KeyGroup", "KeyGroupConfig.Items", ["web"], False),
        (
            "CloudFront::Distribution",
            "DistributionConfig.DefaultCacheBehavior.TrustedKeyGroups",
            ["web"],
            False,
        ),
        ("CloudFront::Distribution", "DistributionConfig.DefaultCacheBehavior.TrustedKeyGroups", [], True),
    ],
)
def test_shorter_allow_list_is_marked_only_if_it_becomes_empty(
    kind: str, path: str, declared: list[str], is_marked: bool
) -> None:
    (finding,) = scan_case((kind, path, declared, [*declared, "other"]), has_capture=True).report.findings
    assert may_reopen(finding) is is_marked


HTTPS = {"IpProtocol": "tcp", "FromPort": 443, "ToPort": 443, "CidrIp": "0.0.0.0/0"}
DNS = HTTPS | {"FromPort": 53, "ToPort": 53}
GROUP = make_record("EC2::SecurityGroup", {}, physical_id="sg-1")


def rate_https(*others: Any, sibling: ResourceState | None = None, **options: Any) -> str:
    resources: list[tuple[ResourceState, Any]] = [(GROUP, {"SecurityGroupEgress": [HTTPS, *others]})]
    if sibling:
        resources.append((sibling, sibling.properties))
    (report,) = scan_offline(*resources, strict=True, undeclared="drift", **options)
    return next(finding.severity.rule for finding in report.findings if finding.live == HTTPS)


def test_rule_in_place_of_the_default_egress_is_narrower() -> None:
    assert rate_https() == "B-SG-OUT"


def test_rule_beside_the_default_egress_allows_nothing_new() -> None:
    assert rate_https({"IpProtocol": "-1", "CidrIp": "0.0.0.0/0"}) == "C-TEXT"


def test_added_egress_is_wider_if_the_default_rule_is_no_longer_expected() -> None:
    sibling = make_record("EC2::SecurityGroupEgress", DNS | {"GroupId": "sg-1"}, logical_id="Dns")
    assert rate_https(DNS, sibling=sibling) == "P-SG-OUT"

    path = ("SecurityGroupEgress", "tcp:53:0.0.0.0/0")
    accepted = Acceptance(id="1", path=path, accepted_by="ann", accepted_at="2027-01-01T00:00:00Z", value=DNS)
    assert rate_https(DNS, acceptances={GROUP.logical_id: (accepted,)}) == "P-SG-OUT"
