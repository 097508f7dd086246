"""Canonical forms of values with several equivalent representations, independent of resource type."""
