"""Sends alerts and findings to other AWS services.

Alerts are for people, and go to SNS topics (`sns.py`), including the topic for Slack and Teams (`chat.py`). A
*sink* is for programs, and receives each finding separately (`base.py`). For example, when four settings of a
bucket change, on-call gets one email, while EventBridge gets four events and Security Hub four findings.
"""
