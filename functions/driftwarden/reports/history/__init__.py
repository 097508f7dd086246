"""Tracks findings across scans and decides when to alert."""
