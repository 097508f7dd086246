"""AWS Lake Formation."""

from driftwarden.core.model import UNKNOWN
from driftwarden.resources.spec.prop import TERRAFORM_SET, Prop
from driftwarden.resources.spec.types import ResourceType

DATA_LAKE_SETTINGS = ResourceType(
    name="AWS::LakeFormation::DataLakeSettings",
    deploy_inputs=("MutationType",),
    properties={
        "Admins": TERRAFORM_SET,
        "CreateDatabaseDefaultPermissions": Prop(
            initial_value=UNKNOWN, evidence="DataLakeSettings reference"
        ),
        "CreateTableDefaultPermissions": Prop(initial_value=UNKNOWN, evidence="DataLakeSettings reference"),
        "Parameters": Prop(initial_value=UNKNOWN, evidence="DataLakeSettings reference"),
        "ReadOnlyAdmins": TERRAFORM_SET,
    },
)
