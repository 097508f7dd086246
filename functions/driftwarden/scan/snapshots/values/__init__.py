"""Selects, compares and updates the values that a snapshot keeps."""
