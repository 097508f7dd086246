"""Renders a message as an alert for email, JSON subscribers and chat."""
