"""AWS Transfer Family."""

from driftwarden.resources.spec.citations import LIVE_REVERT
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler

SERVER = ResourceType(
    name="AWS::Transfer::Server",
    update_handler=UpdateHandler(
        reset_values={
            "IpAddressType": "IPV4",
            "S3StorageOptions": {"DirectoryListingOptimization": "DISABLED"},
        },
        evidence=LIVE_REVERT,
    ),
)
