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
