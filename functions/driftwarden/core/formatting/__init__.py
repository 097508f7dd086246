"""Formatting of names, values, paths and changes, shared by all outputs."""
