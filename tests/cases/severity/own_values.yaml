- name: word-in-a-parameters-document
  why: Only the application reads the word.
  resourceType: AWS::SSM::Parameter
  properties: {Value: '{"cohort":"staff"}'}
  aws: {Value: '{"cohort":"everyone"}'}
  atLeast: medium
  atMost: medium

- name: switch-in-a-parameters-document
  why: The key only sounds like one of AWS's.
  resourceType: AWS::SSM::Parameter
  properties: {Value: '{"isPublic":false,"mfa":true}'}
  aws: {Value: '{"isPublic":true,"mfa":false}'}
  atLeast: medium
  atMost: medium

- name: url-in-a-parameters-document
  why: Requests may go to another host, whatever the key.
  resourceType: AWS::SSM::Parameter
  properties: {Value: '{"next":"https://a.example"}'}
  aws: {Value: '{"next":"https://b.example"}'}
  atLeast: high
  atMost: high

- name: word-in-a-stage-variable
  why: Only the integration reads a stage variable.
  resourceType: AWS::ApiGateway::Stage
  properties: {Variables: {visibility: private}}
  aws: {Variables: {visibility: public}}
  atLeast: medium
  atMost: medium

- name: word-in-a-node-label
  why: A label admits nobody.
  resourceType: AWS::EKS::Nodegroup
  properties: {Labels: {access: private}}
  aws: {Labels: {access: public}}
  atLeast: medium
  atMost: medium

- name: word-in-a-job-argument
  why: The argument is the job's own.
  resourceType: AWS::Glue::Job
  properties: {DefaultArguments: {--cohort: staff}}
  aws: {DefaultArguments: {--cohort: everyone}}
  atLeast: medium
  atMost: medium

- name: word-as-a-namespace
  why: The namespace is only named public.
  resourceType: AWS::CloudWatch::Alarm
  properties: {Namespace: staff}
  aws: {Namespace: public}
  atLeast: medium
  atMost: high

- name: keyword-of-aws
  why: AWS defines this word, and opens the web server to the internet.
  resourceType: AWS::MWAA::Environment
  properties: {WebserverAccessMode: PRIVATE_ONLY}
  aws: {WebserverAccessMode: PUBLIC_ONLY}
  atLeast: critical

- name: switch-in-a-document-of-aws
  why: AWS reads this document.
  resourceType: AWS::OpenSearchServerless::SecurityPolicy
  properties: {Policy: '[{"AllowFromPublic":false}]'}
  aws: {Policy: '[{"AllowFromPublic":true}]'}
  atLeast: critical
