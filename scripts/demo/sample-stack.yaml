Description: Sample stack for trying Driftwarden. Nothing uses its resources.
Resources:
  Queue:
    Type: AWS::SQS::Queue
    Properties:
      DelaySeconds: 5
      VisibilityTimeout: 60
