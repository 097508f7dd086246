"""The Lambda function that writes the status page, the history page and the files of each finished month."""
