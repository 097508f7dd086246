Resources:
  Jobs:
    Type: AWS::SQS::Queue
    Properties:
      QueueName: !Sub ${AWS::StackName}-jobs
      DelaySeconds: 5
      MessageRetentionPeriod: 345600
      VisibilityTimeout: 60
  Logs:
    Type: AWS::Logs::LogGroup
    Properties:
      LogGroupName: !Sub /services/${AWS::StackName}
      RetentionInDays: 90
