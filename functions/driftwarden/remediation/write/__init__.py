"""Build the requests that update one resource. Send them, or record them in a dry run."""
