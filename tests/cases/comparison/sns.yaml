- name: empty-list-declared-vs-absent
  why: A declared empty list is dropped by the service; absent and empty are the same here.
  resource:
    resourceType: AWS::SNS::Topic
    properties: {TopicName: alerts, Tags: [], Subscription: []}
    aws: {TopicName: alerts}
  outcome: clean

- name: topic-policy-condition-removed
  why: The condition that limits publishers to one account was removed.
  resource:
    resourceType: AWS::SNS::TopicPolicy
    properties:
      Topics: ['arn:aws:sns:eu-west-1:111122223333:t']
      PolicyDocument:
        Statement:
        - Effect: Allow
          Principal: {AWS: '*'}
          Action: SNS:Publish
          Resource: arn:aws:sns:eu-west-1:111122223333:t
          Condition: {StringEquals: {'aws:SourceAccount': '111122223333'}}
    aws:
      Topics: ['arn:aws:sns:eu-west-1:111122223333:t']
      PolicyDocument:
        Statement:
        - Effect: Allow
          Principal: {AWS: '*'}
          Action: SNS:Publish
          Resource: arn:aws:sns:eu-west-1:111122223333:t
  outcome: drifted
  changed: [PolicyDocument]

- name: topic-alias-replaced-by-key
  why: The service returns an alias as it was sent, so a key in its place is an edit.
  resource:
    resourceType: AWS::SNS::Topic
    properties: {KmsMasterKeyId: alias/aws/sns}
    aws: {KmsMasterKeyId: 1234abcd-12ab-34cd-56ef-1234567890ab}
  outcome: drifted
  changed: [KmsMasterKeyId]
