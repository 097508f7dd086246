"""Lets a form of any size reach the page that explains the limit, without keeping its content.

waitress would answer 413 itself and close the connection while the browser is still sending.
"""

from copy import copy

from waitress.buffers import OverflowableBuffer
from waitress.channel import HTTPChannel
from waitress.parser import HTTPRequestParser
from waitress.receiver import FixedStreamReceiver

from driftwarden.core.limits import MAX_FORM_BYTES


class _DiscardingBuffer(OverflowableBuffer):
    def append(self, s: bytes) -> None:
        """Keep nothing. The app refuses the request because of its Content-Length."""


class _Parser(HTTPRequestParser):
    def parse_header(self, header_plus: bytes) -> None:
        super().parse_header(header_plus)
        if self.content_length > MAX_FORM_BYTES:
            self.body_rcv = FixedStreamReceiver(self.content_length, _DiscardingBuffer(0))
            self.adj = copy(self.adj)
            self.adj.max_request_body_size = self.content_length + 1


class FormChannel(HTTPChannel):
    """A connection that discards the body of a request whose Content-Length is past the limit."""

    parser_class = _Parser
