Resources:
  WebGroup:
    Type: AWS::EC2::SecurityGroup
    Properties:
      GroupDescription: Web servers
      SecurityGroupIngress:
        - {IpProtocol: tcp, FromPort: 443, ToPort: 443, CidrIp: 10.0.0.0/16}
  CheckoutMode:
    Type: AWS::SSM::Parameter
    Properties: {Name: /webshop/checkout-mode, Type: String, Value: standard}
  CartQueue:
    Type: AWS::SQS::Queue
    Properties: {QueueName: carts, VisibilityTimeout: 30}
