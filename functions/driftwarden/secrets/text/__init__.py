"""Parses, decodes and searches text that can contain secrets."""
