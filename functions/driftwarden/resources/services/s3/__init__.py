"""Amazon S3."""

from __future__ import annotations

from driftwarden.resources.services.s3.bucket import BUCKET
from driftwarden.resources.services.s3.bucket_policy import BUCKET_POLICY
from driftwarden.resources.services.s3.multi_region import MULTI_REGION_ACCESS_POINT

TYPES = (BUCKET, BUCKET_POLICY, MULTI_REGION_ACCESS_POINT)
