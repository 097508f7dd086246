"""The one lookup of the deployment that the steps of a command share."""

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING

from driftwarden.aws.clients import Clients
from driftwarden.core.advice import DEFAULT_DEPLOYMENT
from driftwarden.core.errors import ConfigurationError, DeploymentNotFound, DeploymentUnavailable, StateError
from driftwarden.state.bucket import find_bucket

if TYPE_CHECKING:
    from driftwarden.deployment.lookup import Deployment
    from driftwarden.storage.s3 import ReportBucket


@dataclass(frozen=True)
class DeploymentLookup:
    """Calls `find_deployment` once.

    Attributes:
        name: The value of `--deployment`.
        accounts: The accounts to search, in order. With `--role-arn`, the role may be in a member account
            and the deployment in the caller's own.
        notify: Prints a note about the search.
        trusts_absence: Do not search all regions if a recent search found no deployment.
    """

    name: str
    accounts: Sequence[Clients]
    notify: Callable[[str], None]
    trusts_absence: bool = False

    def find(self) -> Deployment:
        """Return the deployment. Raises like `find_deployment`."""
        result = self._result
        if isinstance(result, ConfigurationError):
            raise result
        return result

    def find_optional(self) -> Deployment | None:
        """Like `find`, but return None if the default deployment does not exist, which is normal."""
        try:
            return self.find()
        except DeploymentNotFound:
            if self.name != DEFAULT_DEPLOYMENT:
                raise
            return None

    def open_reports_bucket(self, name: str | None, clients: Clients) -> ReportBucket:
        """Return the bucket `name`, read with `clients`, or else the deployment's. Raises like `find`."""
        # Imported lazily: a plain scan of a cdkd stack does not need it.
        from driftwarden.storage.s3 import ReportBucket

        if not name:
            return self.find().reports
        with suppress(StateError):  # The key is in the bucket's region. A later request reports the error.
            clients = clients.for_region(find_bucket(clients, name).region)
        return ReportBucket(clients, name)

    def is_known(self) -> bool:
        """Return whether the deployment is known to exist, even if it cannot be described."""
        try:
            return bool(self.find())
        except ConfigurationError as error:
            return isinstance(error, DeploymentUnavailable)

    @cached_property
    def _result(self) -> Deployment | ConfigurationError:
        # Imported lazily: it is slow to load, and a plain scan of a cdkd stack does not need it.
        from driftwarden.deployment.lookup import find_deployment

        errors = []
        for clients in self.accounts:
            try:
                return find_deployment(clients, self.name, self.notify, trusts_absence=self.trusts_absence)
            except DeploymentUnavailable as error:
                return error
            except ConfigurationError as error:
                errors.append(error)

        # An account that could not be searched may have the deployment, so its error comes first.
        for failure in errors:
            if not isinstance(failure, DeploymentNotFound):
                return failure
        return errors[-1]
