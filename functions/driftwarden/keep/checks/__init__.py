"""Checks that a patch declares the live values and changes nothing else."""
