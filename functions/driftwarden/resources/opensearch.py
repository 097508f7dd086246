"""Amazon OpenSearch Service."""

from __future__ import annotations

from driftwarden.model import UNKNOWN
from driftwarden.resources.sources import NOT_IN_RESPONSE, RECORDED
from driftwarden.resources.spec import Prop, ResourceType

DOMAIN = ResourceType(
    name="AWS::OpenSearchService::Domain",
    properties={
        "AdvancedOptions": Prop(initial_value=UNKNOWN, evidence=RECORDED),
        "SkipShardMigrationWait": Prop(
            unreadable_reason="a deploy-time option that AWS does not store", evidence=NOT_IN_RESPONSE
        ),
    },
)


TYPES = (DOMAIN,)
