"""Tracks findings and problems across scans, and stores them. It sends nothing."""
