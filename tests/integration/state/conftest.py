"""A stack on moto that several programs change at the same time."""

from tests.support.state.queue_stack import shop

__all__ = ["shop"]
