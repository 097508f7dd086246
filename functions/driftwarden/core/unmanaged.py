"""The constants that all layers share for the resources that belong to no stack."""

from datetime import timedelta
from typing import Final

UNMANAGED_STACK: Final = "no_stack"
"""The name of the placeholder stack. CloudFormation allows no underscore, so no real stack can have it."""
UNMANAGED_PATH: Final = "Unmanaged"
"""The path of the finding that says that a resource exists outside any stack."""
MAX_RETRY_TIME: Final = timedelta(days=1)
"""How long a failed read or lookup is retried before a message names the gap."""
UNMANAGED_ADVICE: Final = (
    "The resource is unmanaged: it belongs to no stack, so there is no template to revert to or to update. "
    "Accept the finding, or import the resource with CloudFormation's IaC generator or `cdkd import`. "
    "Delete it only if nobody needs it or its data"
)
