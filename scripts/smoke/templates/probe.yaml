Description: Shows Driftwarden's smoke test how CloudFormation and Step Functions behave. Nothing scans this stack.
Parameters:
  Hidden: {Type: String, NoEcho: true}
  List: {Type: CommaDelimitedList, Default: "a, b ,c"}
  NestedUrl: {Type: String, Default: ""}
Conditions:
  IsNested: !Not [!Equals [!Ref NestedUrl, ""]]
Resources:
  # It protects nothing.
  Secret:
    Type: AWS::SecretsManager::Secret
    Properties:
      GenerateSecretString: {ExcludePunctuation: true}
  Tagged:
    Type: AWS::SQS::Queue
    Properties:
      Tags:
        - {Key: scalar-yes, Value: yes}
        - {Key: scalar-no, Value: no}
        - {Key: scalar-on, Value: on}
        - {Key: scalar-off, Value: off}
        - {Key: scalar-octal, Value: 010}
        - {Key: scalar-hex, Value: 0x1F}
        - {Key: scalar-date, Value: 2020-01-02}
        - {Key: list, Value: !Join [/, !Ref List]}
        - {Key: hidden, Value: !Ref Hidden}
        - {Key: reference, Value: !Sub "{{resolve:secretsmanager:${Secret}}}"}
  # It holds nested.yaml while an update adds the nested stack.
  Bucket:
    Type: AWS::S3::Bucket
    Properties:
      BucketName: !Ref AWS::StackName
      PublicAccessBlockConfiguration:
        {BlockPublicAcls: true, BlockPublicPolicy: true, IgnorePublicAcls: true, RestrictPublicBuckets: true}
  Nested:
    Type: AWS::CloudFormation::Stack
    Condition: IsNested
    Properties:
      TemplateURL: !Ref NestedUrl
      Parameters: {Hidden: !Ref Hidden, Literal: literal}
  Role:
    Type: AWS::IAM::Role
    Properties:
      Policies:
        - PolicyName: start
          PolicyDocument:
            Version: "2012-10-17"
            Statement:
              - Effect: Allow
                Action: states:StartExecution
                Resource: !Sub arn:${AWS::Partition}:states:${AWS::Region}:${AWS::AccountId}:stateMachine:${AWS::StackName}
      AssumeRolePolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Principal: {Service: states.amazonaws.com}
            Action: sts:AssumeRole
            Condition:
              StringEquals: {aws:SourceAccount: !Ref AWS::AccountId}
  # An execution tries to start another under its own name.
  Machine:
    Type: AWS::StepFunctions::StateMachine
    Properties:
      StateMachineName: !Ref AWS::StackName
      RoleArn: !GetAtt Role.Arn
      DefinitionString: !Sub |
        {"StartAt": "Start", "States": {"Start": {
          "Type": "Task",
          "Resource": "arn:${AWS::Partition}:states:::states:startExecution",
          "Parameters": {
            "StateMachineArn.$": "$$.StateMachine.Id", "Name.$": "$$.Execution.Name", "Input": {"nested": true}
          },
          "End": true
        }}}
Outputs:
  Hidden: {Value: !Ref Hidden}
