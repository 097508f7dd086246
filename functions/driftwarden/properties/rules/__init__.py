"""Looks up the rules and the context with which a property is compared.

Start at `properties.py`. `explain.py` records which rule accepted a value.
"""

from driftwarden.properties.rules.properties import get_root_context

__all__ = ["get_root_context"]  # Only for scripts outside this repository.
