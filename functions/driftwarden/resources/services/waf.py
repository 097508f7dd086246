"""AWS WAF Classic, global."""

from driftwarden.resources.spec.prop import TERRAFORM_SET
from driftwarden.resources.spec.types import ResourceType

BYTE_MATCH_SET = ResourceType(name="AWS::WAF::ByteMatchSet", properties={"ByteMatchTuples": TERRAFORM_SET})


IP_SET = ResourceType(name="AWS::WAF::IPSet", properties={"IPSetDescriptors": TERRAFORM_SET})


RULE = ResourceType(name="AWS::WAF::Rule", properties={"Predicates": TERRAFORM_SET})


SIZE_CONSTRAINT_SET = ResourceType(
    name="AWS::WAF::SizeConstraintSet", properties={"SizeConstraints": TERRAFORM_SET}
)


SQL_INJECTION_MATCH_SET = ResourceType(
    name="AWS::WAF::SqlInjectionMatchSet", properties={"SqlInjectionMatchTuples": TERRAFORM_SET}
)


XSS_MATCH_SET = ResourceType(name="AWS::WAF::XssMatchSet", properties={"XssMatchTuples": TERRAFORM_SET})
