"""The API for declaring resource types."""
