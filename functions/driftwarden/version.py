"""The package version, which also appears in reports and AWS requests."""

__version__ = "0.19.0"
