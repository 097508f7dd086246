"""Amazon OpenSearch Service."""

from __future__ import annotations

from driftwarden.core.model import UNKNOWN, Properties
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.sources import LIVE_REVERT, RECORDED
from driftwarden.resources.spec.tagging_api import build_arn_template
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import Model, UpdateHandler, drop_fields


def _drop_legacy_option(model: Model, _: Properties) -> None:
    drop_fields(model.get("AdvancedOptions", {}), "override_main_response_version")


DOMAIN = ResourceType(
    name="AWS::OpenSearchService::Domain",
    deploy_inputs=("SkipShardMigrationWait",),
    attributes={"Arn": build_arn_template("es", "domain/{id}"), "DomainArn": "{attrs.Arn}"},
    properties={
        "AdvancedOptions": Prop(initial_value=UNKNOWN, evidence=RECORDED),
    },
    update_handler=UpdateHandler(
        not_resent=("AdvancedSecurityOptions.MasterUserOptions",),
        finalize_model=_drop_legacy_option,
        reset_values={"IPAddressType": "ipv4"},
        evidence=f"MasterUserOptions reference: it sets the password; the rest: {LIVE_REVERT}",
    ),
)
