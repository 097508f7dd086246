"""What people read about a request: SNS notifications, and the summary in the Step Functions console."""
