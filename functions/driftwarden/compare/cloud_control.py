"""Metadata fields that AWS adds to Cloud Control API responses."""

from __future__ import annotations

AWS_MANAGED_FIELDS: frozenset[str] = frozenset(
    {
        "CreatedAt",
        "CreatedDate",
        "CreatedTime",
        "CreationDate",
        "CreationTime",
        "LastModifiedAt",
        "LastModifiedDate",
        "LastModifiedTime",
        "LastUpdateTime",
        "LastUpdatedAt",
        "LastUpdatedTime",
        "OwnerId",
        "RevisionId",
        "UpdatedAt",
    }
)
"""Fields that only AWS writes, at any depth. Excludes names that some types accept as input (`Status`)."""
