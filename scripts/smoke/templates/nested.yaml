Description: The nested stack of probe.yaml in Driftwarden's smoke test.
Parameters:
  Hidden: {Type: String, NoEcho: true}
  Literal: {Type: String, NoEcho: true}
Resources:
  Nothing: {Type: AWS::CloudFormation::WaitConditionHandle}
