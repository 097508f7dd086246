- name: nobody-may-receive
  why: The queue is of no use.
  resourceType: AWS::SQS::QueuePolicy
  properties:
    PolicyDocument:
      Statement:
        - {Effect: Allow, Principal: {Service: sns.amazonaws.com}, Action: 'sqs:SendMessage', Resource: '*'}
  aws:
    PolicyDocument:
      Statement:
        - {Effect: Allow, Principal: {Service: sns.amazonaws.com}, Action: 'sqs:SendMessage', Resource: '*'}
        - {Effect: Deny, Principal: '*', Resource: '*', Action: 'sqs:ReceiveMessage'}
  atLeast: medium
  atMost: medium

- name: nobody-may-send-by-wildcard
  why: The pattern covers SendMessage.
  resourceType: AWS::SQS::QueuePolicy
  properties:
    PolicyDocument:
      Statement:
        - {Effect: Allow, Principal: {Service: sns.amazonaws.com}, Action: 'sqs:SendMessage', Resource: '*'}
  aws:
    PolicyDocument:
      Statement:
        - {Effect: Allow, Principal: {Service: sns.amazonaws.com}, Action: 'sqs:SendMessage', Resource: '*'}
        - {Effect: Deny, Principal: '*', Resource: '*', Action: 'sqs:Send*'}
  atLeast: medium
  atMost: medium

- name: only-metadata-is-exempt
  why: Sending and receiving are denied.
  resourceType: AWS::SQS::QueuePolicy
  properties:
    PolicyDocument:
      Statement:
        - {Effect: Allow, Principal: {Service: sns.amazonaws.com}, Action: 'sqs:SendMessage', Resource: '*'}
  aws:
    PolicyDocument:
      Statement:
        - {Effect: Allow, Principal: {Service: sns.amazonaws.com}, Action: 'sqs:SendMessage', Resource: '*'}
        - {Effect: Deny, Principal: '*', Resource: '*', NotAction: 'sqs:GetQueueAttributes'}
  atLeast: medium
  atMost: medium

- name: main-actions-are-exempt
  why: The queue still works.
  resourceType: AWS::SQS::QueuePolicy
  properties:
    PolicyDocument:
      Statement:
        - {Effect: Allow, Principal: {Service: sns.amazonaws.com}, Action: 'sqs:SendMessage', Resource: '*'}
  aws:
    PolicyDocument:
      Statement:
        - {Effect: Allow, Principal: {Service: sns.amazonaws.com}, Action: 'sqs:SendMessage', Resource: '*'}
        - {Effect: Deny, Principal: '*', Resource: '*', NotAction: 'sqs:*Message'}
  atLeast: low
  atMost: low

- name: nobody-may-purge
  why: This is hardening.
  resourceType: AWS::SQS::QueuePolicy
  properties:
    PolicyDocument:
      Statement:
        - {Effect: Allow, Principal: {Service: sns.amazonaws.com}, Action: 'sqs:SendMessage', Resource: '*'}
  aws:
    PolicyDocument:
      Statement:
        - {Effect: Allow, Principal: {Service: sns.amazonaws.com}, Action: 'sqs:SendMessage', Resource: '*'}
        - {Effect: Deny, Principal: '*', Resource: '*', Action: 'sqs:PurgeQueue'}
  atLeast: low
  atMost: low

- name: only-plain-http-is-denied
  why: Clients that use TLS still work.
  resourceType: AWS::SQS::QueuePolicy
  properties:
    PolicyDocument:
      Statement:
        - {Effect: Allow, Principal: {Service: sns.amazonaws.com}, Action: 'sqs:SendMessage', Resource: '*'}
  aws:
    PolicyDocument:
      Statement:
        - {Effect: Allow, Principal: {Service: sns.amazonaws.com}, Action: 'sqs:SendMessage', Resource: '*'}
        - {Effect: Deny, Principal: '*', Resource: '*', Action: 'sqs:SendMessage', Condition: {Bool: {'aws:SecureTransport': 'false'}}}
  atLeast: low
  atMost: low

- name: subnet-moved-to-another-route-table
  why: The other table may lead to the internet, or nowhere.
  resourceType: AWS::EC2::SubnetRouteTableAssociation
  properties: {SubnetId: subnet-1, RouteTableId: rtb-1}
  aws: {SubnetId: subnet-1, RouteTableId: rtb-2}
  atLeast: high
  atMost: high
