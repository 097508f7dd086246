"""Destinations for alerts and finding updates."""
