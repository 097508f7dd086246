"""Resource type declarations, one module per AWS service."""
