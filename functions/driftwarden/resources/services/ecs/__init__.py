"""Amazon ECS."""

from __future__ import annotations

from driftwarden.resources.services.ecs import associations, service, task_definition

TYPES = (*service.TYPES, *task_definition.TYPES, *associations.TYPES)
