"""Derive the IAM permissions that scans and reverts need from the declarations of the resource types.

This keeps the IAM policies in step with the code, and lets a plan refuse a revert that would be denied. For
example, the queue type declares a `GetQueueAttributes` read and a `SetQueueAttributes` write. Scans therefore
need `sqs:GetQueueAttributes`, and reverts also need `sqs:SetQueueAttributes`.
"""
