"""AWS Private CA."""

from driftwarden.resources.spec.attached_policies import RESOURCE_SHARE, build_policy_collection
from driftwarden.resources.spec.children import ParentType
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.writes import Write

CERTIFICATE_AUTHORITY = ParentType(
    name="AWS::ACMPCA::CertificateAuthority",
    service="acm-pca",
    not_found_codes=("ResourceNotFoundException",),
    children=(
        build_policy_collection(
            "ResourcePolicy",
            Call("GetPolicy", {"ResourceArn": "{id}"}),
            field="Policy",
            declared_by=(RESOURCE_SHARE,),
            put="PutPolicy",
            delete=Write("DeletePolicy", {"ResourceArn": "{id}"}),
            arn="{id}",
        ),
    ),
    has_data=True,
)
