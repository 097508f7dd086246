"""Finds in CloudTrail who may have changed a resource, and whether that confirms a role as the author."""
