"""Amazon EC2 Auto Scaling."""

from driftwarden.resources.services.autoscaling.group import TYPES

__all__ = ["TYPES"]
