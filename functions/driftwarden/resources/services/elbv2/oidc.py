"""The client secret of an OIDC action, which Elastic Load Balancing needs but never returns.

An update can ask to keep the existing secret (AuthenticateOidcActionConfig reference). That secret is right
only for the client that the action has now.
"""

from typing import Any

from driftwarden.resources.spec.update_handler import Model, drop_fields, find_objects

_CONFIG = "AuthenticateOidcConfig"


def keeps_client(desired: Any, live: Any) -> bool:
    """Return whether each OIDC action in `desired` has the client id of a live action."""
    clients = [config.get("ClientId") for config in find_objects(live, _CONFIG)]
    return all(config.get("ClientId") in clients for config in find_objects(desired, _CONFIG))


def choose_secret(desired: Model, live: Any) -> None:
    """Give each OIDC action either its secret or the request to keep the existing one, in place."""
    is_kept = keeps_client(desired, live)
    for config in find_objects(desired, _CONFIG):
        if is_kept or "ClientSecret" not in config:
            drop_fields(config, "ClientSecret")
            config["UseExistingClientSecret"] = True
        else:
            drop_fields(config, "UseExistingClientSecret")
