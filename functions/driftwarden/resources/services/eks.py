"""Amazon EKS."""

from __future__ import annotations

import re
from datetime import UTC, datetime, timedelta
from typing import Final

from driftwarden.core.model import UNKNOWN
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.controllers import ControlledValue, accept_if, get_setting
from driftwarden.resources.spec.siblings import scaled_between
from driftwarden.resources.spec.sources import RECORDED, TERRAFORM
from driftwarden.resources.spec.types import Prop, ResourceType

ACCESS_ENTRY = ResourceType(
    name="AWS::EKS::AccessEntry", properties={"Username": Prop(initial_value=UNKNOWN, evidence=RECORDED)}
)


_YEAR: Final = timedelta(days=365)


def _estimate_end_of_standard_support(minor: int) -> datetime:
    """Extrapolate from 1.29 at three releases a year. This is within two weeks for 1.28 to 1.36."""
    return datetime(2025, 3, 23, tzinfo=UTC) + (minor - 29) * _YEAR / 3


def _is_forced_upgrade(value: ControlledValue) -> bool:
    """Match an upgrade to at most the oldest version that the cluster's upgrade policy still supports."""
    old, new = (re.fullmatch(r"1\.(\d\d)", str(version)) for version in (value.expected, value.actual))
    if not (old and new and old[1] < new[1]):
        return False
    end = _estimate_end_of_standard_support(int(new[1]) - 1)
    if get_setting(value.record, "UpgradePolicy.SupportType") != "STANDARD":
        end += _YEAR
    return end <= datetime.now(UTC)


CLUSTER = ResourceType(
    name="AWS::EKS::Cluster",
    properties={
        "ResourcesVpcConfig.PublicAccessCidrs": Prop(initial_value=["0.0.0.0/0"], evidence=RECORDED),
        "Version": Prop(
            controlled_by=accept_if(_is_forced_upgrade),
            evidence='Amazon EKS User Guide, "Understand the Kubernetes version lifecycle"',
        ),
    },
)


FARGATE_PROFILE = ResourceType(
    name="AWS::EKS::FargateProfile",
    properties={
        "Selectors": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)


NODEGROUP = ResourceType(
    name="AWS::EKS::Nodegroup",
    properties={
        "ScalingConfig.DesiredSize": Prop(
            autoscaled_by=scaled_between("ScalingConfig", "MinSize", "MaxSize"),
            evidence="NodegroupScalingConfig reference: the Cluster Autoscaler of Kubernetes sets it",
        ),
    },
)


TYPES = (ACCESS_ENTRY, CLUSTER, FARGATE_PROFILE, NODEGROUP)
