"""Report storage in S3 or a local directory."""
