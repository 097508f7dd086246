"""Validation of AWS responses.

botocore parses an HTML page, invalid JSON or an empty body as an empty result, which a scan would report as
drift. Clients of a validating session retry such a response like a connection error, then raise it.
"""
