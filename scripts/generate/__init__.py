"""Generators of the data files, JSON Schemas and reference pages that are committed to the repository.

A generator is a module with a function `generate`, which returns the content of its files by path.
`GENERATORS` in `command.py` lists them. `make schemas` writes the files, and `make lint` checks them.
"""
