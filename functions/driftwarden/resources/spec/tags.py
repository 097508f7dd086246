"""Recognition of tag properties and AWS-managed tag keys."""

from __future__ import annotations

from typing import Final

SERVICE_KEYS: Final = frozenset({"AmazonECSManaged", "AmazonECSCreated", "awsApplication"})
SERVICE_PREFIXES: Final = ("aws:", "eks:", "elasticbeanstalk:", "dlm:")
"""Tags that services add to customer resources (developer guides of ECS, EKS, Elastic Beanstalk, DLM
and myApplications). `aws:` is reserved for AWS as a whole (Tagging AWS resources, "Tag naming limits").
"""


def is_tag_property(name: str) -> bool:
    """Return whether a property with this name contains tags."""
    return name.lower().endswith("tags") or name == "TagList"


def is_aws_managed_tag(key: str) -> bool:
    """Return whether the tag key is set by an AWS service."""
    return key.lower().startswith(SERVICE_PREFIXES) or key in SERVICE_KEYS
