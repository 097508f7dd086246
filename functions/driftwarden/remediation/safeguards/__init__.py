"""Checks that stop a revert from causing damage, such as pointing at a deleted resource."""
