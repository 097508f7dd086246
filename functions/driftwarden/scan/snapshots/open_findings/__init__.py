"""Decides whether the findings of earlier scans are still open."""
