- name: names-for-arns
  why: The service returns the names of buckets and log groups.
  resource:
    resourceType: AWS::SecurityAgent::AgentSpace
    properties: {AwsResources: {S3Buckets: ["arn:aws:s3:::code"], LogGroups: ["arn:aws:logs:eu-west-1:111122223333:log-group:/app:*"]}}
    aws: {AwsResources: {S3Buckets: [code], LogGroups: [/app]}}
  outcome: clean

- name: other-bucket
  why: Another name is an edit.
  resource:
    resourceType: AWS::SecurityAgent::AgentSpace
    properties: {AwsResources: {S3Buckets: ["arn:aws:s3:::code"], LogGroups: ["arn:aws:logs:eu-west-1:111122223333:log-group:/app:*"]}}
    aws: {AwsResources: {S3Buckets: [data], LogGroups: [/app]}}
  outcome: drifted
  changed: [AwsResources]
