"""Recognition of tag properties and AWS-managed tag keys."""

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.model import ResourceState
from driftwarden.core.property_paths import iter_nodes

_ALL_TYPES: Final = ("",)
_COMPUTE: Final = ("AWS::EC2::", "AWS::AutoScaling::", "AWS::ElasticLoadBalancing")

_SERVICE_TAGS: Final[Mapping[str, tuple[str, ...]]] = {
    "AmazonECSCreated": _ALL_TYPES,
    "AmazonECSManaged": _ALL_TYPES,
    "awsApplication": _ALL_TYPES,
    "AWSBatchServiceTag": (*_COMPUTE, "AWS::ECS::"),
    "CodeDeployProvisioningDeploymentId": _COMPUTE,
    "LogDeliveryEnabled": ("AWS::KinesisFirehose::",),
    "dlm:": ("AWS::EC2::",),
    "eks:": (*_COMPUTE, "AWS::EKS::"),
    "elasticbeanstalk:": (*_COMPUTE, "AWS::ElasticBeanstalk::"),
}
"""Tag keys and `prefix:`es that services add, with the prefixes of the resource types that receive them.

See the guides of ECS, myApplications, Batch, CodeDeploy, CloudWatch Logs, DLM, EKS and Elastic Beanstalk.
"""


def is_tag_property(name: str) -> bool:
    """Return whether a property with this name contains tags."""
    return name.lower().endswith("tags") or name == "TagList"


def is_aws_managed_tag(key: str, record: ResourceState) -> bool:
    """Return whether an AWS service maintains this tag of a resource.

    Only AWS can write `aws:` keys (Tagging AWS resources, "Tag naming limits"). Users can write the other
    service tags too, so those belong to the user if the template declares them.
    """
    prefix, colon, _ = key.partition(":")
    if colon and prefix.lower() == "aws":
        return True
    tagged_types = _SERVICE_TAGS.get(prefix + colon, ())
    return record.resource_type.startswith(tagged_types) and not _contains_key(record.properties, key)


def _contains_key(value: Any, key: str) -> bool:
    for node in iter_nodes(value):
        if isinstance(node, Mapping) and key in node:
            return True
        if node == key:
            return True
    return False
