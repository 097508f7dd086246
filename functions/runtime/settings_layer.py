"""Stack settings that are delivered in a Lambda layer because they exceed the environment limit."""

from importlib import resources


def read_settings_layer() -> str:
    """Return the layer's JSON document, or `{}` if the function has no settings layer."""
    try:
        return resources.files("driftwarden_settings").joinpath("stacks.json").read_text(encoding="utf-8")
    except ModuleNotFoundError:
        return "{}"
