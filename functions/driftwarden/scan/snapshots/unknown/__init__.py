"""Detects edits of values that the template declares, but whose deployed value we cannot know.

For example, an environment variable comes from a `NoEcho` parameter, which CloudFormation never reveals. Any
live value matches the template, so this package compares it with a hash from an earlier scan instead.

Start at `changes.py`.
"""
