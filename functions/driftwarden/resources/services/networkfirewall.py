"""AWS Network Firewall."""

from typing import Final

from driftwarden.resources.spec.citations import TERRAFORM
from driftwarden.resources.spec.comparison import KeyedList
from driftwarden.resources.spec.prop import ASSUMED_SET, TERRAFORM_SET, Prop
from driftwarden.resources.spec.types import ResourceType

_STATELESS: Final = "RuleGroup.RulesSource.StatelessRulesAndCustomActions"
_MATCHED: Final = f"{_STATELESS}.StatelessRules.*.RuleDefinition.MatchAttributes"

RULE_GROUP = ResourceType(
    name="AWS::NetworkFirewall::RuleGroup",
    properties={
        f"{_STATELESS}.CustomActions": Prop(kind=KeyedList(("ActionName",)), evidence=TERRAFORM),
        f"{_MATCHED}.DestinationPorts": TERRAFORM_SET,
        f"{_MATCHED}.SourcePorts": TERRAFORM_SET,
    },
)


FIREWALL_POLICY = ResourceType(
    name="AWS::NetworkFirewall::FirewallPolicy",
    properties={
        "FirewallPolicy.StatefulDefaultActions": TERRAFORM_SET,
        "FirewallPolicy.StatelessCustomActions": Prop(kind=KeyedList(("ActionName",)), evidence=TERRAFORM),
        "FirewallPolicy.StatelessDefaultActions": TERRAFORM_SET,
        "FirewallPolicy.StatelessFragmentDefaultActions": TERRAFORM_SET,
    },
)


TLS_INSPECTION_CONFIGURATION = ResourceType(
    name="AWS::NetworkFirewall::TLSInspectionConfiguration",
    properties={
        "TLSInspectionConfiguration.ServerCertificateConfigurations": ASSUMED_SET,
    },
)
