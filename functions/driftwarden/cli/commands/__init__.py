"""Command implementations, separate from argument parsing.

Each module is imported only when its command runs, to keep startup fast.
"""
