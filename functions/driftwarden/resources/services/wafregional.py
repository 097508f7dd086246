"""AWS WAF Classic, regional."""

from driftwarden.resources.spec.prop import TERRAFORM_SET
from driftwarden.resources.spec.types import ResourceType

BYTE_MATCH_SET = ResourceType(
    name="AWS::WAFRegional::ByteMatchSet", properties={"ByteMatchTuples": TERRAFORM_SET}
)


GEO_MATCH_SET = ResourceType(
    name="AWS::WAFRegional::GeoMatchSet", properties={"GeoMatchConstraints": TERRAFORM_SET}
)


IP_SET = ResourceType(name="AWS::WAFRegional::IPSet", properties={"IPSetDescriptors": TERRAFORM_SET})


RATE_BASED_RULE = ResourceType(
    name="AWS::WAFRegional::RateBasedRule", properties={"MatchPredicates": TERRAFORM_SET}
)


RULE = ResourceType(name="AWS::WAFRegional::Rule", properties={"Predicates": TERRAFORM_SET})


SIZE_CONSTRAINT_SET = ResourceType(
    name="AWS::WAFRegional::SizeConstraintSet", properties={"SizeConstraints": TERRAFORM_SET}
)


SQL_INJECTION_MATCH_SET = ResourceType(
    name="AWS::WAFRegional::SqlInjectionMatchSet", properties={"SqlInjectionMatchTuples": TERRAFORM_SET}
)


XSS_MATCH_SET = ResourceType(
    name="AWS::WAFRegional::XssMatchSet", properties={"XssMatchTuples": TERRAFORM_SET}
)
