"""Amazon EC2."""

from __future__ import annotations

from driftwarden.resources.services.ec2 import (
    address,
    cloud_control_types,
    gateway,
    instance,
    network_acl,
    route,
    security_group,
    vpc,
)

TYPES = (
    *vpc.TYPES,
    *gateway.TYPES,
    *address.TYPES,
    *route.TYPES,
    *security_group.TYPES,
    *network_acl.TYPES,
    *instance.TYPES,
    *cloud_control_types.TYPES,
)
