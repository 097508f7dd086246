"""Account for the calls that readers make only sometimes, and for the policies that they never request."""

import re
from collections import defaultdict

import botocore.session
import pytest

from driftwarden.resources.registry import find_parent_type, list_types
from driftwarden.resources.schema.store import get_schema
from driftwarden.resources.spec.protocols import ExpectedProperties
from driftwarden.resources.spec.types import ResourceType
from scripts.generate.stub_reads import NESTED_TYPES, build_properties, deny_only, read_with_stub
from scripts.generate.type_reference import TARGET, list_declared_only

READERS = [spec for spec in list_types() if spec.calls and spec.name not in NESTED_TYPES]

CONDITIONAL_CALLS = {
    "AWS::EMR::Cluster ListInstanceFleets": "a cluster has groups or fleets",
    "AWS::ElasticLoadBalancingV2::LoadBalancer GetWebACLForResource": "only an application type has one",
    "AWS::IAM::User ListUserTags": "GetUser returns the tags",
    "AWS::KMS::Key GetKeyRotationStatus": "only some kinds of key can rotate",
    "AWS::SNS::Topic ListSubscriptionsByTopic": "added subscriptions are children",
}
"""Calls that a minimal template may not cause, and that the type reference does not list, with reasons."""

_POLICY_READ = re.compile(r"(Get|Describe)\w*Polic")
_ACCOUNT = "a setting of the account or region, not of a resource"
_OWN_TYPE = "the policy is a resource of its own, which Cloud Control reads if a stack declares it"
_PROPERTY = "a property of a type that Cloud Control reads"
_DERIVED = "a status, preview, listing or catalogue, which nobody can edit"
UNREQUESTED_POLICIES = {
    "apigatewayv2": {"GetPortalProductSharingPolicy": _OWN_TYPE},
    "autoscaling": {"DescribeTerminationPolicyTypes": _DERIVED},
    "bedrock-agentcore-control": {
        "GetPolicy GetPolicyEngine": _OWN_TYPE,
        "GetPolicyEngineSummary GetPolicyGeneration GetPolicyGenerationSummary GetPolicySummary": _DERIVED,
    },
    "cloudformation": {
        "GetStackPolicy": "a stack's own setting (see limitations.md)",
        "GetTypePolicy": _OWN_TYPE,
    },
    "cloudfront": {
        "GetCachePolicy GetCachePolicyConfig GetContinuousDeploymentPolicy": _OWN_TYPE,
        "GetContinuousDeploymentPolicyConfig GetOriginRequestPolicy GetOriginRequestPolicyConfig": _OWN_TYPE,
        "GetResponseHeadersPolicy GetResponseHeadersPolicyConfig": _OWN_TYPE,
    },
    "cognito-idp": {"DescribeCIMDPolicy": _OWN_TYPE},
    "dlm": {"GetLifecyclePolicies": _DERIVED},
    "ec2": {
        "DescribeDeclarativePoliciesReports GetDeclarativePoliciesReportSummary": _DERIVED,
        "DescribeIpamPolicies GetEnabledIpamPolicy GetIpamPolicyAllocationRules": _ACCOUNT,
        "GetIpamPolicyOrganizationTargets GetIpamRoutingPolicyRegistrationDeltas": _ACCOUNT,
        "GetIpamRoutingPolicyRegistrations": _ACCOUNT,
        "DescribeNetworkingFlexCostAllocationPolicies": _OWN_TYPE,
        "GetNetworkingFlexCostAllocationPolicyVersions": _OWN_TYPE,
        "DescribeNetworkingFlexCostAllocationPolicyAssociations": _OWN_TYPE,
        "DescribeTransitGatewayMeteringPolicies GetTransitGatewayMeteringPolicyEntries": _OWN_TYPE,
        "DescribeTransitGatewayPolicyTables GetTransitGatewayPolicyTableAssociations": _OWN_TYPE,
        "GetTransitGatewayPolicyTableEntries": _OWN_TYPE,
        "GetVerifiedAccessEndpointPolicy GetVerifiedAccessGroupPolicy": _PROPERTY,
        "GetClientVpnEndpointAuthorizationPolicy": "not read: an endpoint has no reader of ours",
    },
    "ecr": {"GetLifecyclePolicyPreview": _DERIVED, "GetRegistryPolicy": _ACCOUNT},
    "elbv2": {"DescribeSSLPolicies": _DERIVED},
    "fsx": {"DescribeSnapmirrorPolicies DescribeSnapshotPolicies": _OWN_TYPE},
    "glue": {
        "GetResourcePolicies GetResourcePolicy": "the catalog's policy, and those that only AWS RAM writes"
    },
    "iam": {
        "GetAccountPasswordPolicy": _ACCOUNT,
        "GetContextKeysForCustomPolicy GetContextKeysForPrincipalPolicy": _DERIVED,
        "GetWorkloadIdentityProviderResourcePolicy": "not read: a provider has no reader of ours",
        "GetWorkloadIdentityTemplateAttestationPolicy": "not read: a template has no reader of ours",
    },
    "lambda": {"GetResourcePolicy": "GetPolicy returns the same document"},
    "logs": {
        "DescribeAccountPolicies GetStorageTierPolicy": _ACCOUNT,
        "GetDeliveryDestinationPolicy": _PROPERTY,
    },
    "route53": {
        "GetTrafficPolicy GetTrafficPolicyInstance": _OWN_TYPE,
        "GetTrafficPolicyInstanceCount": _DERIVED,
    },
    "s3": {"GetBucketPolicyStatus": _DERIVED},
}
"""By service, the operations that no reader calls, separated by spaces, with reasons."""


@pytest.mark.parametrize("spec", READERS, ids=lambda spec: spec.name)
def test_minimal_template_causes_every_call_that_is_not_listed(
    spec: ResourceType, monkeypatch: pytest.MonkeyPatch
) -> None:
    schema = get_schema(spec.name)
    assert schema
    needed = {
        *spec.located_by,
        *(name for name in schema.root.properties if schema.root.get_field(name).required),
    }
    properties = {name: value for name, value in build_properties(spec.name).items() if name in needed}
    requested: list[str] = []
    read_with_stub(spec, monkeypatch, deny_only("", "x", requested), properties)

    conditional = [call for call in spec.calls if call.when and not isinstance(call.when, ExpectedProperties)]
    skipped = {f"{spec.name} {call.operation}" for call in conditional if call.operation not in requested}
    assert skipped == {key for key in CONDITIONAL_CALLS if key.startswith(f"{spec.name} ")}

    if paths := list_declared_only(spec):
        assert f"**{spec.name.removeprefix('AWS::')}**: {', '.join(paths)}" in TARGET.read_text(
            encoding="utf-8"
        )


def test_every_policy_of_a_service_with_a_reader_is_requested_or_listed() -> None:
    called = defaultdict(set)
    for declaration in list_types():
        parent = find_parent_type(declaration.name)
        for spec in filter(None, (declaration, parent and parent.child_spec)):
            for call in (*spec.calls, *spec.extra_read_calls):
                called[call.service or spec.service].add(call.operation)

    session = botocore.session.get_session()
    for service in sorted({spec.service for spec in list_types() if spec.has_reader}):
        offered = set(filter(_POLICY_READ.match, session.get_service_model(service).operation_names))
        listed = " ".join(UNREQUESTED_POLICIES.get(service, ())).split()
        assert offered - called[service] == set(listed), service
