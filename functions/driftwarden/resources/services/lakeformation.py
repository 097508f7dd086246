"""AWS Lake Formation."""

from __future__ import annotations

from driftwarden.core.model import UNKNOWN
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import TERRAFORM
from driftwarden.resources.spec.types import Prop, ResourceType

DATA_LAKE_SETTINGS = ResourceType(
    name="AWS::LakeFormation::DataLakeSettings",
    deploy_inputs=("MutationType",),
    properties={
        "Admins": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
        "CreateDatabaseDefaultPermissions": Prop(
            initial_value=UNKNOWN, evidence="DataLakeSettings reference"
        ),
        "CreateTableDefaultPermissions": Prop(initial_value=UNKNOWN, evidence="DataLakeSettings reference"),
        "Parameters": Prop(initial_value=UNKNOWN, evidence="DataLakeSettings reference"),
        "ReadOnlyAdmins": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)
