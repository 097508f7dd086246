"""AWS Glue."""

from __future__ import annotations

from driftwarden.resources.services.glue.catalog import CONNECTION, DATABASE, TABLE, USER_DEFINED_FUNCTION
from driftwarden.resources.services.glue.jobs import CRAWLER, JOB, SECURITY_CONFIGURATION, TRIGGER, WORKFLOW

TYPES = (
    CONNECTION,
    CRAWLER,
    DATABASE,
    JOB,
    SECURITY_CONFIGURATION,
    TABLE,
    TRIGGER,
    USER_DEFINED_FUNCTION,
    WORKFLOW,
)
