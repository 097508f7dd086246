"""Build the JSON Patch with which the Cloud Control API reverts a resource.

AWS reads the resource, applies the patch, validates the result against the type's registry schema, and passes
all properties to the type's update handler. A patch must therefore produce a complete and valid resource,
whatever it changes. For example, a patch that only restores a `Description` must also add the write-only
properties that AWS's read omits, or the handler would treat them as removed.
"""
