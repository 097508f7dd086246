"""Amazon EC2."""

from __future__ import annotations

from driftwarden.resources.ec2 import (
    address,
    facts,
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
    *facts.TYPES,
)
