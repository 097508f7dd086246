"""Build the patch of a Cloud Control update.

AWS reads the resource, applies the patch, validates the result against the registry schema and passes all of
it to the type's handler. A patch must therefore produce a complete and valid model, whatever it changes.
"""
