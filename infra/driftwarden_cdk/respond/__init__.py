"""The `respond` state machine, with which people respond to alerts in the AWS console."""
