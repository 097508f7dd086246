"""Parse CloudFormation templates and resolve them to resource states. Nothing here calls AWS.

`parser.py` reads the text. `resolver.py` builds each resource's state, and uses `evaluator.py` for the
intrinsic functions. `unknowns.py` explains the tokens that stand for unknown and secret values.
"""
