"""Comparison rules for AWS::AmazonMQ resources."""

from driftwarden.resources.spec.citations import SCHEMA_DESCRIPTION
from driftwarden.resources.spec.controllers import accept_if
from driftwarden.resources.spec.pending import PendingValues
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler
from driftwarden.resources.spec.versions import is_automatic_upgrade

BROKER = ResourceType(
    name="AWS::AmazonMQ::Broker",
    pending=PendingValues(
        call=Call("DescribeBroker", {"BrokerId": "{id}"}, status_path="BrokerState", service="mq"),
        fields={
            "AuthenticationStrategy": "PendingAuthenticationStrategy",
            "DataReplicationMode": "PendingDataReplicationMode",
            "EngineVersion": "PendingEngineVersion",
            "HostInstanceType": "PendingHostInstanceType",
            "LdapServerMetadata": "PendingLdapServerMetadata",
            "Logs.Audit": "Logs.Pending.Audit",
            "Logs.General": "Logs.Pending.General",
            "SecurityGroups": "PendingSecurityGroups",
        },
    ),
    properties={
        "AutoMinorVersionUpgrade": Prop(initial_value=True, evidence="CreateBroker reference"),
        "EngineVersion": Prop(controlled_by=accept_if(is_automatic_upgrade), evidence=SCHEMA_DESCRIPTION),
    },
    update_handler=UpdateHandler(
        not_resent=("Users",),
        evidence="registry schema: an update of an ActiveMQ user also sets its password",
    ),
    has_data=True,
)
