"""Amazon API Gateway, REST APIs."""

from __future__ import annotations

from driftwarden.resources.services.apigateway.access import (
    ACCOUNT,
    API,
    AUTHORIZER,
    GATEWAY_RESPONSE,
    MODEL,
    REQUEST_VALIDATOR,
)
from driftwarden.resources.services.apigateway.deployment import DEPLOYMENT
from driftwarden.resources.services.apigateway.method import METHOD, RESOURCE
from driftwarden.resources.services.apigateway.stage import STAGE
from driftwarden.resources.services.apigateway.usage import API_KEY, USAGE_PLAN

TYPES = (
    ACCOUNT,
    AUTHORIZER,
    API,
    GATEWAY_RESPONSE,
    MODEL,
    REQUEST_VALIDATOR,
    RESOURCE,
    DEPLOYMENT,
    STAGE,
    METHOD,
    API_KEY,
    USAGE_PLAN,
)
