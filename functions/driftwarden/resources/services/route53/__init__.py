"""Amazon Route 53."""

from driftwarden.resources.services.route53.zone import TYPES

__all__ = ["TYPES"]
