"""Amazon EMR."""

from driftwarden.resources.services.emr.cluster import CLUSTER, INSTANCE_GROUP_CONFIG

TYPES = (CLUSTER, INSTANCE_GROUP_CONFIG)
