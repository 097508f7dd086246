"""Data model, errors, exit codes, selectors and formatting. Makes no AWS calls."""
