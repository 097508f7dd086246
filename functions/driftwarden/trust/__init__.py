"""Validation of AWS responses.

botocore parses an HTML page, invalid JSON or an empty body as an empty result, which a scan would report as
drift. Clients of a validating session retry such a response like a connection error, then raise it.
"""

from driftwarden.trust.repeats import repeat_anyway
from driftwarden.trust.session import DamagedAnswer, checked_session

__all__ = ["DamagedAnswer", "checked_session", "repeat_anyway"]
