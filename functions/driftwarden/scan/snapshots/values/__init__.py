"""Selects, compares and updates the values that a snapshot keeps.

For example, a queue's template omits `MaximumMessageSize`. `undeclared_values.py` selects that value for the
snapshot, and `undeclared_comparison.py` reports it when a later scan reads another size. Start with those
two. The other modules keep that comparison right across stack updates, upgrades, and defaults that AWS fills
in.
"""
