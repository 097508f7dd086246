"""The rule file: its format, and how its rules match findings."""
