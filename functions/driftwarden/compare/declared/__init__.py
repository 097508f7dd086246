"""Looks up, aligns and validates the values that a template declares."""
