Description: The queues that receive the messages of Driftwarden's smoke test, and the roles that the test assumes.
Parameters:
  AlertsTopicArn: {Type: String}
  AlarmsTopicArn: {Type: String}
  ApprovalsTopicArn: {Type: String}
  ViewerPolicyArn: {Type: String}
  ResponderPolicyArn: {Type: String}
  RequesterPolicyArn: {Type: String}
  ApproverPolicyArn: {Type: String}
  FunctionName: {Type: String}
  CallerArns:
    Type: CommaDelimitedList
    Description: Patterns of the user or role that runs the test. Nobody else can assume the roles.
Resources:
  Inbox: {Type: AWS::SQS::Queue}
  AttributeInbox: {Type: AWS::SQS::Queue}
  BodyInbox: {Type: AWS::SQS::Queue}
  QueuePolicy:
    Type: AWS::SQS::QueuePolicy
    Properties:
      Queues: [!Ref Inbox]
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Principal: {Service: sns.amazonaws.com}
            Action: sqs:SendMessage
            Resource: !GetAtt Inbox.Arn
            Condition:
              ArnEquals: {aws:SourceArn: [!Ref AlertsTopicArn, !Ref AlarmsTopicArn, !Ref ApprovalsTopicArn]}
  AttributePolicy:
    Type: AWS::SQS::QueuePolicy
    Properties:
      Queues: [!Ref AttributeInbox]
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Principal: {Service: sns.amazonaws.com}
            Action: sqs:SendMessage
            Resource: !GetAtt AttributeInbox.Arn
            Condition:
              ArnEquals: {aws:SourceArn: !Ref AlertsTopicArn}
  BodyPolicy:
    Type: AWS::SQS::QueuePolicy
    Properties:
      Queues: [!Ref BodyInbox]
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Principal: {Service: sns.amazonaws.com}
            Action: sqs:SendMessage
            Resource: !GetAtt BodyInbox.Arn
            Condition:
              ArnEquals: {aws:SourceArn: !Ref AlertsTopicArn}
  Alerts:
    Type: AWS::SNS::Subscription
    DependsOn: QueuePolicy
    Properties: {TopicArn: !Ref AlertsTopicArn, Protocol: sqs, Endpoint: !GetAtt Inbox.Arn}
  AlertsByAttribute:
    Type: AWS::SNS::Subscription
    DependsOn: AttributePolicy
    Properties:
      TopicArn: !Ref AlertsTopicArn
      Protocol: sqs
      Endpoint: !GetAtt AttributeInbox.Arn
      FilterPolicy: {kind: [{anything-but: [digest]}]}
  AlertsByBody:
    Type: AWS::SNS::Subscription
    DependsOn: BodyPolicy
    Properties:
      TopicArn: !Ref AlertsTopicArn
      Protocol: sqs
      Endpoint: !GetAtt BodyInbox.Arn
      FilterPolicyScope: MessageBody
      FilterPolicy: {kind: [{anything-but: [digest]}]}
  Alarms:
    Type: AWS::SNS::Subscription
    DependsOn: QueuePolicy
    Properties: {TopicArn: !Ref AlarmsTopicArn, Protocol: sqs, Endpoint: !GetAtt Inbox.Arn}
  # The email subscriptions are still pending, and a request that reaches no subscriber sets off an alarm.
  Approvals:
    Type: AWS::SNS::Subscription
    DependsOn: QueuePolicy
    Properties: {TopicArn: !Ref ApprovalsTopicArn, Protocol: sqs, Endpoint: !GetAtt Inbox.Arn}
  Viewer:
    Type: AWS::IAM::Role
    Properties:
      RoleName: !Sub ${AWS::StackName}-viewer
      ManagedPolicyArns: [!Ref ViewerPolicyArn]
      AssumeRolePolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Principal: {AWS: !Sub "arn:${AWS::Partition}:iam::${AWS::AccountId}:root"}
            Action: sts:AssumeRole
            Condition:
              ArnLike: {aws:PrincipalArn: !Ref CallerArns}
  Responder:
    Type: AWS::IAM::Role
    Properties:
      RoleName: !Sub ${AWS::StackName}-responder
      ManagedPolicyArns: [!Ref ResponderPolicyArn]
      AssumeRolePolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Principal: {AWS: !Sub "arn:${AWS::Partition}:iam::${AWS::AccountId}:root"}
            Action: sts:AssumeRole
            Condition:
              ArnLike: {aws:PrincipalArn: !Ref CallerArns}
  Requester:
    Type: AWS::IAM::Role
    Properties:
      RoleName: !Sub ${AWS::StackName}-requester
      ManagedPolicyArns: [!Ref RequesterPolicyArn]
      AssumeRolePolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Principal: {AWS: !Sub "arn:${AWS::Partition}:iam::${AWS::AccountId}:root"}
            Action: sts:AssumeRole
            Condition:
              ArnLike: {aws:PrincipalArn: !Ref CallerArns}
  Approver:
    Type: AWS::IAM::Role
    Properties:
      RoleName: !Sub ${AWS::StackName}-approver
      ManagedPolicyArns: [!Ref ApproverPolicyArn]
      AssumeRolePolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Principal: {AWS: !Sub "arn:${AWS::Partition}:iam::${AWS::AccountId}:root"}
            Action: sts:AssumeRole
            Condition:
              ArnLike: {aws:PrincipalArn: !Ref CallerArns}
  Release:
    Type: AWS::IAM::Role
    Properties:
      RoleName: !Sub ${AWS::StackName}-release
      Policies:
        - PolicyName: upload
          PolicyDocument:
            Version: "2012-10-17"
            Statement:
              - Effect: Allow
                Action: lambda:UpdateFunctionCode
                Resource: !Sub arn:${AWS::Partition}:lambda:${AWS::Region}:${AWS::AccountId}:function:${FunctionName}
      AssumeRolePolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Principal: {AWS: !Sub "arn:${AWS::Partition}:iam::${AWS::AccountId}:root"}
            Action: sts:AssumeRole
            Condition:
              ArnLike: {aws:PrincipalArn: !Ref CallerArns}
