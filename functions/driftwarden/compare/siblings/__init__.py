"""Recognize values that other resources set: those of the same stack (siblings), and of other stacks."""
