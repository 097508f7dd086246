Description: Sample stack of Driftwarden's smoke test. Nothing uses its resources.
Parameters:
  RetentionDays:
    Type: Number
Resources:
  Queue:
    Type: AWS::SQS::Queue
    Properties:
      QueueName: !Ref AWS::StackName
      DelaySeconds: 5
  Role:
    Type: AWS::IAM::Role
    Properties:
      RoleName: !Ref AWS::StackName
      Description: Has no permissions
      AssumeRolePolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Principal: {Service: lambda.amazonaws.com}
            Action: sts:AssumeRole
  # Never invoked. A role uploads other code to it.
  Function:
    Type: AWS::Lambda::Function
    Properties:
      FunctionName: !Ref AWS::StackName
      Role: !GetAtt Role.Arn
      Runtime: python3.13
      Handler: index.handler
      Code:
        ZipFile: "def handler(event, context): return 1"
      # GetFunction returns tags only to a caller with lambda:ListTags.
      Tags:
        - {Key: purpose, Value: smoke-test}
  Log:
    Type: AWS::Logs::LogGroup
    Properties:
      LogGroupName: !Ref AWS::StackName
      RetentionInDays: !Ref RetentionDays
  # Driftwarden reads and reverts this type through Cloud Control.
  Filter:
    Type: AWS::Logs::MetricFilter
    Properties:
      LogGroupName: !Ref Log
      FilterName: sample
      FilterPattern: ERROR
      MetricTransformations:
        - {MetricNamespace: DriftwardenSmoke, MetricName: Errors, MetricValue: "1"}
