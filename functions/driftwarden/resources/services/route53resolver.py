"""Amazon Route 53 Resolver."""

from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType

RESOLVER_ENDPOINT = ResourceType(
    name="AWS::Route53Resolver::ResolverEndpoint",
    properties={
        "Ipv6InternetAccessEnabled": Prop(default=False, evidence="CreateResolverEndpoint reference")
    },
)
