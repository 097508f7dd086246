"""Finds and loads what a command line names: stacks, resources, findings and the rule file."""
