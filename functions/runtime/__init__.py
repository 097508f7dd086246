"""Code shared by the Lambda handlers. The core library does not import it."""
