"""AWS Private CA."""

from __future__ import annotations

import re

from driftwarden.core.model import ResourceState
from driftwarden.resources.spec.attached_policies import build_policy_collection
from driftwarden.resources.spec.children import Child, DeclaredBy, ParentType
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.writes import Write


def _is_share_policy(share: ResourceState, policy: Child) -> bool:
    """Match the policy that AWS RAM attaches: it admits only the share's accounts and organizations."""
    for statement in policy["Statement"]:
        audience = str(statement.get("Principal"))
        if "*" in audience:
            conditions = ("StringEquals.aws:PrincipalOrgID", "ForAnyValue:StringLike.aws:PrincipalOrgPaths")
            audience = str([get_path(statement, f"Condition.{name}") for name in conditions])
        names = re.findall(r"\b(?:\d{12}|o-\w+|[\w-]+\.amazonaws\.com)", audience)
        if not names or any(name not in str(share.properties.get("Principals")) for name in names):
            return False
    return True


CERTIFICATE_AUTHORITY = ParentType(
    name="AWS::ACMPCA::CertificateAuthority",
    service="acm-pca",
    not_found_codes=("ResourceNotFoundException",),
    children=(
        build_policy_collection(
            "ResourcePolicy",
            Call("GetPolicy", {"ResourceArn": "{id}"}),
            field="Policy",
            declared_by=(
                DeclaredBy(
                    "AWS::RAM::ResourceShare",
                    parent="ResourceArns",
                    creates=_is_share_policy,
                    is_side_effect=True,
                ),
            ),
            created_by="PutPolicy",
            delete=Write("DeletePolicy", {"ResourceArn": "{id}"}),
            arn="{id}",
        ),
    ),
)
