- name: eleven-load-balancers-detached
  why: A request attaches at most 10 load balancers or target groups.
  source: behavioral/autoscaling/check_attach_eleven_target_groups_in_one_call_rejected.py
  resourceType: AWS::AutoScaling::AutoScalingGroup
  physicalId: web
  properties: {LoadBalancerNames: &eleven [a, b, c, d, e, f, g, h, i, j, k]}
  responses:
    DescribeAutoScalingGroups: {AutoScalingGroups: [{AutoScalingGroupName: web, LoadBalancerNames: *eleven}]}
  edit: {DescribeAutoScalingGroups.AutoScalingGroups.0.LoadBalancerNames: []}
  options: ["--only=It:LoadBalancerNames"]
  requests:
    - AttachLoadBalancers: {AutoScalingGroupName: web, LoadBalancerNames: [a, b, c, d, e, f, g, h, i, j]}
    - AttachLoadBalancers: {AutoScalingGroupName: web, LoadBalancerNames: [k]}

- name: two-listener-certificates-missing
  why: A request adds only one certificate.
  source: wire/elbv2/elbv2err-listener-create-rejections.json
  resourceType: AWS::ElasticLoadBalancingV2::Listener
  physicalId: &listener arn:aws:elasticloadbalancing:us-east-1:123456789012:listener/app/web/1111/2222
  captured: true
  properties:
    Port: 443
    Protocol: HTTPS
    Certificates:
      - &default {CertificateArn: "arn:aws:acm:us-east-1:123456789012:certificate/0"}
      - &shop {CertificateArn: "arn:aws:acm:us-east-1:123456789012:certificate/1"}
      - &blog {CertificateArn: "arn:aws:acm:us-east-1:123456789012:certificate/2"}
  responses:
    DescribeListeners: {Listeners: [{ListenerArn: *listener, Port: 443, Protocol: HTTPS, Certificates: [*default]}]}
  edit: {}
  options: ["--only=It:Certificates"]
  requests:
    - AddListenerCertificates: {ListenerArn: *listener, Certificates: [*shop]}
    - AddListenerCertificates: {ListenerArn: *listener, Certificates: [*blog]}
  says: applied, not yet confirmed

- name: eleven-zone-tags-removed
  why: A request sets at most 10 tags of a hosted zone.
  source: https://docs.aws.amazon.com/Route53/latest/APIReference/API_ChangeTagsForResource.html
  resourceType: AWS::Route53::HostedZone
  physicalId: Z1
  properties:
    Name: example.com.
    HostedZoneTags: &tags
      [&a {Key: a, Value: x}, &b {Key: b, Value: x}, &c {Key: c, Value: x}, &d {Key: d, Value: x},
       &e {Key: e, Value: x}, &f {Key: f, Value: x}, &g {Key: g, Value: x}, &h {Key: h, Value: x},
       &i {Key: i, Value: x}, &j {Key: j, Value: x}, &k {Key: k, Value: x}]
  responses:
    GetHostedZone: {HostedZone: {Id: /hostedzone/Z1, Name: example.com.}}
    ListTagsForResource: {ResourceTagSet: {Tags: *tags}}
  edit: {ListTagsForResource.ResourceTagSet.Tags: []}
  requests:
    - ChangeTagsForResource: {ResourceType: hostedzone, ResourceId: Z1, AddTags: [*a, *b, *c, *d, *e, *f, *g, *h, *i, *j]}
    - ChangeTagsForResource: {ResourceType: hostedzone, ResourceId: Z1, AddTags: [*k]}

- name: rule-replaced-in-a-full-security-group
  why: A full group accepts a rule only after one of the same address family is revoked.
  source: behavioral/ec2/check_security_group_rules_quota_is_enforced_per_direction_at_the_accounts_own_limit_rejected.py
  resourceType: AWS::EC2::SecurityGroup
  physicalId: sg-1
  properties:
    GroupDescription: web
    VpcId: vpc-1
    SecurityGroupIngress: [{<<: &https {IpProtocol: tcp, FromPort: 443, ToPort: 443}, CidrIp: 10.0.0.0/16}]
  responses:
    DescribeSecurityGroups:
      SecurityGroups:
        - {GroupId: sg-1, Description: web, VpcId: vpc-1, IpPermissions: [&office {<<: *https, IpRanges: [{CidrIp: 10.0.0.0/16}]}]}
  edit:
    DescribeSecurityGroups.SecurityGroups.0.IpPermissions:
      - &ipv4 {<<: *https, IpRanges: [{CidrIp: 0.0.0.0/0}]}
      - &ipv6 {<<: *https, Ipv6Ranges: [{CidrIpv6: "::/0"}]}
  rejections: {AuthorizeSecurityGroupIngress: [RulesPerSecurityGroupLimitExceeded]}
  options: ["--only=It:SecurityGroupIngress"]
  requests:
    - AuthorizeSecurityGroupIngress: {GroupId: sg-1, IpPermissions: [*office]}
    - RevokeSecurityGroupIngress: {GroupId: sg-1, IpPermissions: [*ipv4]}
    - AuthorizeSecurityGroupIngress: {GroupId: sg-1, IpPermissions: [*office]}
    - RevokeSecurityGroupIngress: {GroupId: sg-1, IpPermissions: [*ipv6]}
