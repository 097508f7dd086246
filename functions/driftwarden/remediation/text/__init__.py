"""Render remediation plans and results for the terminal, with all names and values escaped."""
