"""The report of one scan: its model, output formats and storage."""
