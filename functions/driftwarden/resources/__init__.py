"""What Driftwarden knows about each CloudFormation resource type.

- `services/` has the declarations: how to read, compare and revert each type.
- `spec/` has the classes and helpers that declarations are written with.
- `schema/` has the facts from AWS's registry schemas, which declarations do not repeat.
- `registry.py` finds the declaration of a type.
- `cloud_control.py` reads and updates the types that declare no calls of their own.
"""
