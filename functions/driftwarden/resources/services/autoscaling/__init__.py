"""Amazon EC2 Auto Scaling."""

from __future__ import annotations

from driftwarden.resources.services.autoscaling import controllers, group, warm_pool

TYPES = (*group.TYPES, controllers.SCHEDULED_ACTION, warm_pool.WARM_POOL)
