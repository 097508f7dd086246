"""The Lambda function that sends the daily digest."""
