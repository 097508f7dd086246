"""AWS Network Firewall."""

from __future__ import annotations

from typing import Final

from driftwarden.resources.spec.comparison import ComparisonKind, KeyedList
from driftwarden.resources.spec.sources import TERRAFORM, UNDOCUMENTED
from driftwarden.resources.spec.types import Prop, ResourceType

_STATELESS: Final = "RuleGroup.RulesSource.StatelessRulesAndCustomActions"
_MATCHED: Final = f"{_STATELESS}.StatelessRules.*.RuleDefinition.MatchAttributes"

RULE_GROUP = ResourceType(
    name="AWS::NetworkFirewall::RuleGroup",
    properties={
        f"{_STATELESS}.CustomActions": Prop(kind=KeyedList(("ActionName",)), evidence=TERRAFORM),
        f"{_MATCHED}.DestinationPorts": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
        f"{_MATCHED}.SourcePorts": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)


FIREWALL_POLICY = ResourceType(
    name="AWS::NetworkFirewall::FirewallPolicy",
    properties={
        "FirewallPolicy.StatefulDefaultActions": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
        "FirewallPolicy.StatelessCustomActions": Prop(kind=KeyedList(("ActionName",)), evidence=TERRAFORM),
        "FirewallPolicy.StatelessDefaultActions": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
        "FirewallPolicy.StatelessFragmentDefaultActions": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)


TLS_INSPECTION_CONFIGURATION = ResourceType(
    name="AWS::NetworkFirewall::TLSInspectionConfiguration",
    properties={
        "TLSInspectionConfiguration.ServerCertificateConfigurations": Prop(
            kind=ComparisonKind.SET, evidence=UNDOCUMENTED
        ),
    },
)
