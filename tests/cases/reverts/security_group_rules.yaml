- name: outbound-ipv6-of-ec2-stays
  why: EC2 adds this rule when the VPC gets an IPv6 range. Only the rule that a person added is revoked.
  resourceType: AWS::EC2::SecurityGroup
  physicalId: sg-1
  properties: {GroupDescription: web, VpcId: vpc-1, SecurityGroupEgress: [{IpProtocol: "-1", CidrIp: 0.0.0.0/0}]}
  responses:
    DescribeSecurityGroups:
      SecurityGroups:
        - GroupId: sg-1
          Description: web
          VpcId: vpc-1
          IpPermissionsEgress: [&all {IpProtocol: "-1", IpRanges: [{CidrIp: 0.0.0.0/0}], Ipv6Ranges: [{CidrIpv6: "::/0"}]}]
  edit:
    DescribeSecurityGroups.SecurityGroups.0.IpPermissionsEgress:
      - *all
      - &ssh {IpProtocol: tcp, FromPort: 22, ToPort: 22, IpRanges: [{CidrIp: 10.0.0.0/8}]}
  requests:
    - RevokeSecurityGroupEgress: {GroupId: sg-1, IpPermissions: [*ssh]}

- name: rule-that-is-declared-twice-is-restored-once
  why: CloudFormation deploys a repeated rule, and EC2 stores it once.
  source: behavioral/cloudformation__ec2/check_deploy_cfn_ec2_security_group_duplicate_inline_ingress_rule_still_blocks_a_later_authorize.py
  resourceType: AWS::EC2::SecurityGroup
  physicalId: sg-1
  properties:
    GroupDescription: web
    VpcId: vpc-1
    SecurityGroupIngress: [&rule {IpProtocol: tcp, FromPort: 22, ToPort: 22, CidrIp: 10.0.0.0/8}, *rule]
  responses:
    DescribeSecurityGroups:
      SecurityGroups: [{GroupId: sg-1, Description: web, VpcId: vpc-1, IpPermissions: [*ssh]}]
  edit: {DescribeSecurityGroups.SecurityGroups.0.IpPermissions: []}
  options: ["--only=It:SecurityGroupIngress"]
  requests:
    - AuthorizeSecurityGroupIngress: {GroupId: sg-1, IpPermissions: [*ssh]}
