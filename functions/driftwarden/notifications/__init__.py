"""Publishes scan results to S3, SNS, EventBridge, Security Hub and chat."""
