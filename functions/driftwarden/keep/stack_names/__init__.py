"""Finds the names and ids that differ between the stacks of one file."""
