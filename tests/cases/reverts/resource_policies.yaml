- name: file-system-policy-that-needs-the-bypass
  why: EFS rejects a policy that locks out its writer, unless the request has the flag that the template declares.
  source: behavioral/efs/check_put_file_system_policy_lockout_rejected.py
  resourceType: AWS::EFS::FileSystem
  physicalId: fs-1
  properties:
    BypassPolicyLockoutSafetyCheck: true
    FileSystemPolicy: &locked
      Version: "2012-10-17"
      Statement:
        - {Effect: Deny, Principal: {AWS: "*"}, Action: "elasticfilesystem:*", Condition: {StringNotEquals: {"aws:SourceVpc": vpc-1}}}
  responses:
    DescribeFileSystems: {FileSystems: [{FileSystemId: fs-1, LifeCycleState: available}]}
    DescribeFileSystemPolicy:
      Policy: >-
        {"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Principal": {"AWS": "*"},
        "Action": "elasticfilesystem:*", "Condition": {"StringNotEquals": {"aws:SourceVpc": "vpc-1"}}}]}
  edit: {DescribeFileSystemPolicy: PolicyNotFound}
  requests:
    - PutFileSystemPolicy: {FileSystemId: fs-1, Policy: *locked, BypassPolicyLockoutSafetyCheck: true}

- name: table-policy-soon-after-the-edit
  why: DynamoDB rejects a change of the policy for some seconds after the previous one.
  source: behavioral/dynamodb/check_delete_resource_policy_right_after_put_rejected.py
  resourceType: AWS::DynamoDB::Table
  physicalId: orders
  properties: {TableName: orders}
  responses:
    DescribeTable:
      Table: {TableName: orders, TableStatus: ACTIVE, TableArn: &table "arn:aws:dynamodb:us-east-1:123456789012:table/orders"}
    GetResourcePolicy: PolicyNotFoundException
  edit:
    GetResourcePolicy:
      Policy: '{"Statement": [{"Effect": "Allow", "Principal": {"AWS": "arn:aws:iam::999999999999:root"}, "Action": "dynamodb:Scan"}]}'
  rejections: {DeleteResourcePolicy: [ResourceInUseException]}
  requests:
    - DeleteResourcePolicy: {ResourceArn: *table}
    - DeleteResourcePolicy: {ResourceArn: *table}

- name: function-permission-removed
  why: AddPermission takes the conditions as fields, and the statement's id from the stack.
  source: wire/lambda/add-permission-service-principal-and-refused-grant.json
  resourceType: AWS::Lambda::Permission
  physicalId: Shop-It-1
  properties: &permission {FunctionName: checkout, Action: lambda:InvokeFunction, Principal: s3.amazonaws.com, SourceAccount: "123456789012"}
  responses:
    GetPolicy:
      Policy: >-
        {"Statement": [{"Sid": "Shop-It-1", "Effect": "Allow", "Principal": {"Service": "s3.amazonaws.com"},
        "Action": "lambda:InvokeFunction", "Resource": "arn:aws:lambda:us-east-1:123456789012:function:checkout",
        "Condition": {"StringEquals": {"AWS:SourceAccount": "123456789012"}}}]}
  edit: {GetPolicy: ResourceNotFoundException}
  options: [--only=It]
  requests:
    - AddPermission: {<<: *permission, StatementId: Shop-It-1}
