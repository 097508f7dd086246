"""The accounts of the deployment's organization. Fleet runs store them, and scanners can only read them."""

import logging
from datetime import UTC, datetime, timedelta
from typing import Final, Literal

from driftwarden.core.errors import PublishError
from driftwarden.core.formatting.timestamps import parse_timestamp
from driftwarden.core.json_model import Timestamp
from driftwarden.core.versioned import InvalidObjectError, VersionedModel
from driftwarden.storage.keys import ORGANIZATION_KEY
from driftwarden.storage.s3 import ReportBucket

_MAX_AGE: Final = timedelta(days=8)
"""An older list is not used, because an account may have left the organization."""

log = logging.getLogger(__name__)


class OrganizationAccounts(VersionedModel):
    """The ids of all active accounts, including those that no fleet scans."""

    schema_version: Literal[1] = 1
    listed_at: Timestamp
    accounts: list[str]


def load_members(bucket: ReportBucket, account: str) -> frozenset[str]:
    """Return the accounts of an account's organization, or none if they are not known."""
    try:
        if (body := bucket.get_body(ORGANIZATION_KEY)) is None:
            return frozenset()
        listing = OrganizationAccounts.parse(body)
    except (InvalidObjectError, PublishError) as error:
        log.warning(
            "Every other account counts as external, because %s is unusable: %s", ORGANIZATION_KEY, error
        )
        return frozenset()
    is_current = datetime.now(UTC) - parse_timestamp(listing.listed_at) < _MAX_AGE
    if is_current and account in listing.accounts:
        return frozenset(listing.accounts)
    return frozenset()
