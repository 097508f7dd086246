"""AWS IAM."""

from __future__ import annotations

from driftwarden.resources.services.iam.credentials import ACCESS_KEY, INSTANCE_PROFILE, OIDC_PROVIDER
from driftwarden.resources.services.iam.policies import MANAGED_POLICY, POLICY, PRINCIPAL_POLICIES
from driftwarden.resources.services.iam.principals import GROUP, ROLE, USER, USER_TO_GROUP_ADDITION

TYPES = (
    ROLE,
    USER,
    GROUP,
    USER_TO_GROUP_ADDITION,
    POLICY,
    *PRINCIPAL_POLICIES,
    MANAGED_POLICY,
    INSTANCE_PROFILE,
    ACCESS_KEY,
    OIDC_PROVIDER,
)
