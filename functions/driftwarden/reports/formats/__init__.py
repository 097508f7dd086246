"""Renders redacted reports in the formats of other tools, without calling AWS."""
