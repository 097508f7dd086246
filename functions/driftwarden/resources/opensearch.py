"""Amazon OpenSearch Service."""

from __future__ import annotations

from driftwarden.model import UNKNOWN
from driftwarden.resources.sources import RECORDED, UNANSWERED
from driftwarden.resources.spec import Prop, ResourceType

DOMAIN = ResourceType(
    name="AWS::OpenSearchService::Domain",
    properties={
        "AdvancedOptions": Prop(filled=UNKNOWN, evidence=RECORDED),
        "SkipShardMigrationWait": Prop(
            unread="a deploy-time option that AWS does not store", evidence=UNANSWERED
        ),
    },
)


TYPES = (DOMAIN,)
