"""Fixtures that stub responses, and that load the example type of the guide."""

from tests.support.resources.guide_example import channel, spec
from tests.support.resources.responses import read, responses

__all__ = ["channel", "read", "responses", "spec"]
