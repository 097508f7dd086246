"""Amazon OpenSearch Service."""

from typing import Any

from driftwarden.core.model import UNKNOWN, Properties
from driftwarden.core.property_paths import iter_fields
from driftwarden.resources.spec.citations import CDKD_PROVIDER, ERROR_MESSAGE, LIVE_REVERT, RECORDED
from driftwarden.resources.spec.converters import json_document
from driftwarden.resources.spec.pending import PendingValues
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_list
from driftwarden.resources.spec.tagging_api import build_arn_template
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import Model, UpdateHandler, drop_fields
from driftwarden.resources.spec.warnings import RevertWarning, changes_from


def _drop_rejected_options(model: Model, stored: Properties) -> None:
    """Drop the options that AWS returns even for a domain that does not support them."""
    drop_fields(model.get("AdvancedOptions", {}), "override_main_response_version")
    options = model.get("AIMLOptions")
    is_enabled = any(value in (True, "ENABLED") for _, value in iter_fields(options))
    if options == stored.get("AIMLOptions") and not is_enabled:
        drop_fields(model, "AIMLOptions")


def _list_modifying_properties(domain: Any) -> dict[str, Any]:
    """Return the pending values. Their names are dotted property paths (CreateDomain reference, example)."""
    values = {}
    for item in get_list(domain, "ModifyingProperties"):
        text = item.get("PendingValue")
        if text and item.get("ValueType") == "STRINGIFIED_JSON":
            values[item["Name"]] = json_document(text)
        elif text:
            values[item["Name"]] = text
    return values


def _build_pending_values(service: str, operation: str) -> PendingValues:
    call = Call(
        operation,
        {"DomainName": "{id}"},
        result_path="DomainStatus",
        status_path="DomainProcessingStatus",
        service=service,
    )
    return PendingValues(call=call, fields={}, list_values=_list_modifying_properties)


ELASTICSEARCH_DOMAIN = ResourceType(
    name="AWS::Elasticsearch::Domain",
    pending=_build_pending_values("es", "DescribeElasticsearchDomain"),
    has_data=True,
    update_policies={"ElasticsearchVersion": "EnableVersionUpgrade"},
)


def _build_permanent_switch(feature: str) -> Prop:
    refusal = RevertWarning(f"{feature} cannot be turned off once a domain has it", changes_from(True))
    return Prop(refuse=refusal, evidence=ERROR_MESSAGE)


DOMAIN = ResourceType(
    name="AWS::OpenSearchService::Domain",
    pending=_build_pending_values("opensearch", "DescribeDomain"),
    deploy_inputs=("SkipShardMigrationWait",),
    attributes={"Arn": build_arn_template("es", "domain/{id}"), "DomainArn": "{attrs.Arn}"},
    properties={
        "AdvancedOptions": Prop(initial_value=UNKNOWN, evidence=RECORDED),
        "AdvancedSecurityOptions.Enabled": _build_permanent_switch("fine-grained access control"),
        "ClusterConfig.DedicatedMasterEnabled": Prop(initial_value=False, evidence=RECORDED),
        "ClusterConfig.WarmEnabled": Prop(initial_value=False, evidence=RECORDED),
        "ClusterConfig.ZoneAwarenessEnabled": Prop(initial_value=False, evidence=RECORDED),
        "CognitoOptions.Enabled": Prop(initial_value=False, evidence=RECORDED),
        "DomainEndpointOptions.CustomEndpointEnabled": Prop(initial_value=False, evidence=RECORDED),
        "EncryptionAtRestOptions.Enabled": _build_permanent_switch("encryption at rest"),
        "IPAddressType": Prop(
            initial_value="ipv4",
            refuse=RevertWarning("a dual-stack domain cannot return to IPv4", changes_from("dualstack")),
            evidence=f"{RECORDED}; UpdateDomainConfig reference",
        ),
        "NodeToNodeEncryptionOptions.Enabled": _build_permanent_switch("node-to-node encryption"),
    },
    update_handler=UpdateHandler(
        not_resent=("AdvancedSecurityOptions.MasterUserOptions",),
        finalize_model=_drop_rejected_options,
        unlisted_actions=("es:UpdateDomainConfig",),  # UpgradeDomain changes only the version.
        evidence=f"MasterUserOptions reference: it sets the password; AIMLOptions: {CDKD_PROVIDER}; "
        f"the rest: {LIVE_REVERT}",
    ),
    has_data=True,
    update_policies={"EngineVersion": "EnableVersionUpgrade"},
)
