- name: only-inbound-rule-removed
  why: No client can connect any more.
  resourceType: AWS::EC2::SecurityGroup
  properties:
    SecurityGroupIngress:
      - {IpProtocol: tcp, FromPort: 443, ToPort: 443, CidrIp: 0.0.0.0/0}
  aws:
    SecurityGroupIngress: []
  atLeast: high
  atMost: high

- name: only-outbound-rule-removed
  why: The application can reach nothing.
  resourceType: AWS::EC2::SecurityGroup
  properties:
    SecurityGroupEgress:
      - {IpProtocol: "-1", CidrIp: 0.0.0.0/0}
  aws:
    SecurityGroupEgress: []
  atLeast: high
  atMost: high

- name: outbound-traffic-narrowed
  why: The port that remains is probably the one in use.
  resourceType: AWS::EC2::SecurityGroup
  properties:
    SecurityGroupEgress:
      - {IpProtocol: "-1", CidrIp: 0.0.0.0/0}
  aws:
    SecurityGroupEgress:
      - {IpProtocol: tcp, FromPort: 443, ToPort: 443, CidrIp: 0.0.0.0/0}
  atLeast: low
  atMost: low

- name: other-port-remains
  why: A rule for port 80 does not serve port 443.
  resourceType: AWS::EC2::SecurityGroup
  properties:
    SecurityGroupIngress:
      - {IpProtocol: tcp, FromPort: 443, ToPort: 443, CidrIp: 0.0.0.0/0}
      - {IpProtocol: tcp, FromPort: 80, ToPort: 80, CidrIp: 0.0.0.0/0}
  aws:
    SecurityGroupIngress:
      - {IpProtocol: tcp, FromPort: 80, ToPort: 80, CidrIp: 0.0.0.0/0}
  atLeast: high
  atMost: high

- name: other-protocol-remains
  why: A UDP rule does not serve a TCP port.
  resourceType: AWS::EC2::SecurityGroup
  properties:
    SecurityGroupIngress:
      - {IpProtocol: tcp, FromPort: 443, ToPort: 443, CidrIp: 0.0.0.0/0}
      - {IpProtocol: udp, FromPort: 443, ToPort: 443, CidrIp: 0.0.0.0/0}
  aws:
    SecurityGroupIngress:
      - {IpProtocol: udp, FromPort: 443, ToPort: 443, CidrIp: 0.0.0.0/0}
  atLeast: high
  atMost: high

- name: only-ipv6-remains
  why: Most clients connect over IPv4.
  resourceType: AWS::EC2::SecurityGroup
  properties:
    SecurityGroupIngress:
      - {IpProtocol: tcp, FromPort: 443, ToPort: 443, CidrIp: 0.0.0.0/0}
      - {IpProtocol: tcp, FromPort: 443, ToPort: 443, CidrIpv6: "::/0"}
  aws:
    SecurityGroupIngress:
      - {IpProtocol: tcp, FromPort: 443, ToPort: 443, CidrIpv6: "::/0"}
  atLeast: high
  atMost: high

- name: only-ipv4-remains
  why: Clients fall back to IPv4.
  resourceType: AWS::EC2::SecurityGroup
  properties:
    SecurityGroupIngress:
      - {IpProtocol: tcp, FromPort: 443, ToPort: 443, CidrIp: 0.0.0.0/0}
      - {IpProtocol: tcp, FromPort: 443, ToPort: 443, CidrIpv6: "::/0"}
  aws:
    SecurityGroupIngress:
      - {IpProtocol: tcp, FromPort: 443, ToPort: 443, CidrIp: 0.0.0.0/0}
  atLeast: low
  atMost: low

- name: only-ping-remains
  why: ICMP serves no application.
  resourceType: AWS::EC2::SecurityGroup
  properties:
    SecurityGroupIngress:
      - {IpProtocol: "-1", CidrIp: 0.0.0.0/0}
      - {IpProtocol: icmp, FromPort: -1, ToPort: -1, CidrIp: 0.0.0.0/0}
  aws:
    SecurityGroupIngress:
      - {IpProtocol: icmp, FromPort: -1, ToPort: -1, CidrIp: 0.0.0.0/0}
  atLeast: high
  atMost: high

- name: port-range-remains
  why: A range still has the port.
  resourceType: AWS::EC2::SecurityGroup
  properties:
    SecurityGroupIngress:
      - {IpProtocol: tcp, FromPort: 443, ToPort: 443, CidrIp: 0.0.0.0/0}
      - {IpProtocol: tcp, FromPort: 400, ToPort: 500, CidrIp: 10.0.0.0/16}
  aws:
    SecurityGroupIngress:
      - {IpProtocol: tcp, FromPort: 400, ToPort: 500, CidrIp: 10.0.0.0/16}
  atLeast: low
  atMost: low

- name: protocol-number-narrowed
  why: EC2 returns protocol 6 as tcp, so the port is still open.
  resourceType: AWS::EC2::SecurityGroup
  properties:
    SecurityGroupIngress:
      - {IpProtocol: "6", FromPort: 443, ToPort: 443, CidrIp: 0.0.0.0/0}
  aws:
    SecurityGroupIngress:
      - {IpProtocol: tcp, FromPort: 443, ToPort: 443, CidrIp: 10.0.0.0/16}
  atLeast: low
  atMost: low

- name: administration-closed
  why: SSH, RDP and ping serve no application.
  resourceType: AWS::EC2::SecurityGroup
  properties:
    SecurityGroupIngress:
      - {IpProtocol: tcp, FromPort: 22, ToPort: 22, CidrIp: 0.0.0.0/0}
      - {IpProtocol: tcp, FromPort: 3389, ToPort: 3389, CidrIp: 0.0.0.0/0}
      - {IpProtocol: icmp, FromPort: -1, ToPort: -1, CidrIp: 0.0.0.0/0}
  aws:
    SecurityGroupIngress: []
  atLeast: low
  atMost: low

- name: masked-port-closed
  why: The masked port may be any port that no live rule has.
  resourceType: AWS::EC2::SecurityGroup
  properties:
    SecurityGroupIngress:
      - {IpProtocol: tcp, FromPort: "***", ToPort: "***", CidrIp: 0.0.0.0/0}
      - {IpProtocol: tcp, FromPort: 80, ToPort: 80, CidrIp: 10.0.0.0/16}
  aws:
    SecurityGroupIngress:
      - {IpProtocol: tcp, FromPort: 80, ToPort: 80, CidrIp: 10.0.0.0/16}
  atLeast: high
  atMost: high
