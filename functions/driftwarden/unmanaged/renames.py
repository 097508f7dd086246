"""Follows an unmanaged IAM user to its present name.

IAM reads a user only by name, and CloudTrail shows a new name late. An intruder who renames a user before
each scan would therefore never be reported. A user's id stays the same (IAM User Guide, "Unique
identifiers").
"""

import logging
from collections.abc import Mapping, Sequence

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.read.access import ReadAccess
from driftwarden.unmanaged.watchlist import UnmanagedResource, Watchlist

log = logging.getLogger(__name__)


def list_user_names(resources: Sequence[UnmanagedResource], access: ReadAccess) -> dict[str, str]:
    """Return the present names of the watched users that still exist, by id. Empty if IAM cannot be read."""
    ids = {resource.user_id for resource in resources if resource.user_id}
    if not ids:
        return {}
    try:
        pages = access.paginate("iam", "ListUsers", {"MaxItems": 1000}, access.region)
        users = (user for page in pages for user in page["Users"])
        return {user["UserId"]: user["UserName"] for user in users if user["UserId"] in ids}
    except (BotoCoreError, ClientError) as error:
        log.warning("Could not check whether an unmanaged IAM user was renamed: %s", error)
        return {}


def follow_renames(watchlist: Watchlist, names: Mapping[str, str]) -> Watchlist:
    """Return the list with each renamed user under its present name.

    The old name stays without the id, so that a scan finds it gone and closes its findings.
    """
    resources = {resource.logical_id: resource for resource in watchlist.resources}
    renamed = {}
    for resource in watchlist.resources:
        name = names.get(resource.user_id, resource.physical_id)
        if name != resource.physical_id:
            resources[resource.logical_id] = resource.model_copy(update={"user_id": ""})
            moved = resource.model_copy(update={"physical_id": name, "is_rated": False})
            renamed[moved.logical_id] = moved
    return watchlist.model_copy(update={"resources": list((resources | renamed).values())})
