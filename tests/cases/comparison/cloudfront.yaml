- name: cloudfront-defaults
  why: CloudFront fills in defaults and reorders the aliases.
  resource:
    resourceType: AWS::CloudFront::Distribution
    properties:
      DistributionConfig:
        Enabled: true
        Comment: ''
        Aliases: [b.example.org, a.example.org]
        DefaultCacheBehavior:
          TargetOriginId: o
          ViewerProtocolPolicy: redirect-to-https
          CachePolicyId: 658327ea-f89d-4fab-a63d-7e88639e58f6
        Origins:
        - {Id: o, DomainName: b.s3.eu-west-1.amazonaws.com, S3OriginConfig: {}}
        ViewerCertificate:
          AcmCertificateArn: arn:aws:acm:us-east-1:111122223333:certificate/1
          SslSupportMethod: sni-only
          MinimumProtocolVersion: TLSv1.2_2021
    aws:
      DistributionConfig:
        Enabled: true
        Comment: ''
        Aliases: [a.example.org, b.example.org]
        HttpVersion: http1.1
        IPV6Enabled: true
        PriceClass: PriceClass_All
        Staging: false
        DefaultRootObject: ''
        CustomErrorResponses: []
        CacheBehaviors: []
        OriginGroups: {Quantity: 0, Items: []}
        Restrictions: {GeoRestriction: {RestrictionType: none, Locations: []}}
        WebACLId: ''
        DefaultCacheBehavior:
          TargetOriginId: o
          ViewerProtocolPolicy: redirect-to-https
          CachePolicyId: 658327ea-f89d-4fab-a63d-7e88639e58f6
          AllowedMethods: [HEAD, GET]
          CachedMethods: [HEAD, GET]
          Compress: false
          SmoothStreaming: false
          FieldLevelEncryptionId: ''
          LambdaFunctionAssociations: []
          FunctionAssociations: []
          GrpcConfig: {Enabled: false}
        Origins:
        - Id: o
          DomainName: b.s3.eu-west-1.amazonaws.com
          OriginPath: ''
          OriginCustomHeaders: []
          ConnectionAttempts: 3
          ConnectionTimeout: 10
          S3OriginConfig: {OriginAccessIdentity: '', OriginReadTimeout: 30}
        ViewerCertificate:
          AcmCertificateArn: arn:aws:acm:us-east-1:111122223333:certificate/1
          SslSupportMethod: sni-only
          MinimumProtocolVersion: TLSv1.2_2021
  outcome: clean

- name: primary-origin-swapped
  why: The first member is the primary.
  resource:
    resourceType: AWS::CloudFront::Distribution
    physicalId: E1SHOP
    properties:
      DistributionConfig:
        Enabled: true
        Origins:
        - Id: o
          DomainName: app.example.org
          CustomOriginConfig: {OriginProtocolPolicy: https-only}
        DefaultCacheBehavior: {TargetOriginId: o, ViewerProtocolPolicy: https-only}
        OriginGroups:
          Quantity: 1
          Items:
          - Id: g
            FailoverCriteria: {StatusCodes: {Quantity: 1, Items: [503]}}
            Members: {Quantity: 2, Items: [{OriginId: o}, {OriginId: sorry-page}]}
    observedProperties:
      DistributionConfig:
        Enabled: true
        Origins:
        - Id: o
          DomainName: app.example.org
          CustomOriginConfig: {OriginProtocolPolicy: https-only}
        DefaultCacheBehavior: {TargetOriginId: o, ViewerProtocolPolicy: https-only}
        OriginGroups:
          Quantity: 1
          Items:
          - Id: g
            FailoverCriteria: {StatusCodes: {Quantity: 1, Items: [503]}}
            Members: {Quantity: 2, Items: [{OriginId: o}, {OriginId: sorry-page}]}
    aws:
      DistributionConfig:
        Enabled: true
        Origins:
        - Id: o
          DomainName: app.example.org
          CustomOriginConfig: {OriginProtocolPolicy: https-only}
        DefaultCacheBehavior: {TargetOriginId: o, ViewerProtocolPolicy: https-only}
        OriginGroups:
          Quantity: 1
          Items:
          - Id: g
            FailoverCriteria: {StatusCodes: {Quantity: 1, Items: [503]}}
            Members: {Quantity: 2, Items: [{OriginId: sorry-page}, {OriginId: o}]}
  outcome: drifted
  changed: [DistributionConfig]

- name: origin-protocols-filled-in
  why: CloudFront fills in three protocols if a request has none.
  resource:
    resourceType: AWS::CloudFront::Distribution
    properties: {DistributionConfig: {Origins: [{Id: a, CustomOriginConfig: {OriginProtocolPolicy: https-only}}]}}
    aws: {DistributionConfig: {Origins: [{Id: a, CustomOriginConfig: {OriginProtocolPolicy: https-only, OriginSSLProtocols: [TLSv1, TLSv1.1, TLSv1.2]}}]}}
  outcome: clean
