"""Amazon Cognito."""

from __future__ import annotations

from driftwarden.resources.services.cognito import cloud_control_types, user_pool

TYPES = (*user_pool.TYPES, *cloud_control_types.TYPES)
