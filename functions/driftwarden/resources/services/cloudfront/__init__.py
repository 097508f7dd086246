"""Amazon CloudFront."""

from __future__ import annotations

from driftwarden.resources.services.cloudfront import distribution, policies

TYPES = (*distribution.TYPES, *policies.TYPES)
