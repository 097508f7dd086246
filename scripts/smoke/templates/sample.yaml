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
  # The revert role can neither change this policy nor take it off the role.
  Boundary:
    Type: AWS::IAM::ManagedPolicy
    Properties:
      ManagedPolicyName: !Sub ${AWS::StackName}-boundary
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          - {Effect: Deny, Action: "*", Resource: "*"}
  ManagedPolicy:
    Type: AWS::IAM::ManagedPolicy
    Properties:
      ManagedPolicyName: !Ref AWS::StackName
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          - {Effect: Allow, Action: "sqs:GetQueueUrl", Resource: !GetAtt Queue.Arn}
  Policy:
    Type: AWS::IAM::Policy
    Properties:
      PolicyName: separate
      Roles: [!Ref Role]
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          - {Effect: Allow, Action: "sqs:GetQueueUrl", Resource: !GetAtt Queue.Arn}
  Role:
    Type: AWS::IAM::Role
    Properties:
      RoleName: !Ref AWS::StackName
      Description: Has no permissions
      PermissionsBoundary: !Ref Boundary
      ManagedPolicyArns: [!Ref ManagedPolicy]
      Policies:
        - PolicyName: inline
          PolicyDocument:
            Version: "2012-10-17"
            Statement:
              - {Effect: Allow, Action: "sqs:GetQueueUrl", Resource: !GetAtt Queue.Arn}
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
      Runtime: python3.14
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
  # Never invoked. It is separate from Function, so that its edits cannot affect the author of the upload.
  Worker:
    Type: AWS::Lambda::Function
    Properties:
      FunctionName: !Sub ${AWS::StackName}-worker
      Role: !GetAtt Role.Arn
      Runtime: python3.14
      Handler: index.handler
      Timeout: 5
      Code:
        ZipFile: "def handler(event, context): return 1"
  Permission:
    Type: AWS::Lambda::Permission
    Properties:
      FunctionName: !Ref Worker
      Action: lambda:InvokeFunction
      Principal: events.amazonaws.com
      SourceArn: !GetAtt Rule.Arn
  # It is not edited, so that the function always has a policy, and a revert must keep this statement.
  OtherPermission:
    Type: AWS::Lambda::Permission
    # Lambda refuses concurrent updates of one policy.
    DependsOn: Permission
    Properties:
      FunctionName: !Ref Worker
      Action: lambda:InvokeFunction
      Principal: sns.amazonaws.com
      SourceArn: !Ref Topic
  # It has no target.
  Rule:
    Type: AWS::Events::Rule
    Properties:
      Name: !Ref AWS::StackName
      State: ENABLED
      EventPattern: {source: [driftwarden.smoke]}
  Bucket:
    Type: AWS::S3::Bucket
    Properties:
      BucketName: !Ref AWS::StackName
      PublicAccessBlockConfiguration:
        {BlockPublicAcls: true, BlockPublicPolicy: true, IgnorePublicAcls: true, RestrictPublicBuckets: true}
      VersioningConfiguration: {Status: Enabled}
  BucketPolicy:
    Type: AWS::S3::BucketPolicy
    Properties:
      Bucket: !Ref Bucket
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Sid: RequireTls
            Effect: Deny
            Principal: "*"
            Action: [s3:DeleteObject, s3:GetObject, s3:PutObject]
            Resource: !Sub ${Bucket.Arn}/*
            Condition:
              Bool: {aws:SecureTransport: "false"}
  Alarm:
    Type: AWS::CloudWatch::Alarm
    Properties:
      AlarmName: !Ref AWS::StackName
      Namespace: DriftwardenSmoke
      MetricName: Errors
      Statistic: Sum
      Period: 300
      EvaluationPeriods: 1
      ComparisonOperator: GreaterThanThreshold
      Threshold: 1
  Table:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: !Ref AWS::StackName
      BillingMode: PAY_PER_REQUEST
      OnDemandThroughput: {MaxReadRequestUnits: 5, MaxWriteRequestUnits: 5}
      AttributeDefinitions:
        - {AttributeName: id, AttributeType: S}
      KeySchema:
        - {AttributeName: id, KeyType: HASH}
  Topic:
    Type: AWS::SNS::Topic
    Properties:
      TopicName: !Ref AWS::StackName
      DisplayName: Sample
# The attributes that Driftwarden derives without asking AWS.
Outputs:
  AlarmArn: {Value: !GetAtt Alarm.Arn}
  BucketArn: {Value: !GetAtt Bucket.Arn}
  BucketDomainName: {Value: !GetAtt Bucket.DomainName}
  BucketDualStackDomainName: {Value: !GetAtt Bucket.DualStackDomainName}
  BucketRegionalDomainName: {Value: !GetAtt Bucket.RegionalDomainName}
  FunctionArn: {Value: !GetAtt Function.Arn}
  LogArn: {Value: !GetAtt Log.Arn}
  QueueArn: {Value: !GetAtt Queue.Arn}
  QueueName: {Value: !GetAtt Queue.QueueName}
  RoleArn: {Value: !GetAtt Role.Arn}
  RuleArn: {Value: !GetAtt Rule.Arn}
  TableArn: {Value: !GetAtt Table.Arn}
  TopicName: {Value: !GetAtt Topic.TopicName}
