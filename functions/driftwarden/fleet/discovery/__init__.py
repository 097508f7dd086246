"""Lists a fleet's accounts and stacks, and keeps their inventory.

`listing.py` lists the stacks, and `comparison.py` compares them with the stored `inventory.py`.
"""
