"""Identifies who changed a resource, using CloudTrail. Never affects the drift result."""
