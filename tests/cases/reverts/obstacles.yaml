- &blocked
  name: public-policy-under-a-block-that-stays
  why: S3 rejects a public policy while BlockPublicPolicy is on.
  source: wire/s3/pab-block-public-policy-classifies-the-document.json
  resourceType: AWS::S3::BucketPolicy
  physicalId: shop
  properties:
    Bucket: {Ref: Bucket}
    PolicyDocument: &public
      Version: "2012-10-17"
      Statement: [&read {Effect: Allow, Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::shop/*"}]
  others:
    Bucket:
      - AWS::S3::Bucket
      - shop
      - PublicAccessBlockConfiguration: &open
          {BlockPublicAcls: true, IgnorePublicAcls: true, BlockPublicPolicy: false, RestrictPublicBuckets: false}
  responses: &bucket
    GetPublicAccessBlock: {PublicAccessBlockConfiguration: *open}
    GetBucketPolicy:
      Policy: '{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::shop/*"}]}'
  edit:
    GetPublicAccessBlock.PublicAccessBlockConfiguration.BlockPublicPolicy: true
    GetBucketPolicy.Policy: '{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::shop/a/*"}]}'
  restores: {PutPublicAccessBlock: [GetPublicAccessBlock]}
  options: ["--only=It:PolicyDocument"]
  requests: []
  says: S3 rejects a public policy while Bucket has BlockPublicPolicy
  status: 2

- <<: *blocked
  name: deleted-public-policy-under-a-block-that-stays
  edit:
    GetPublicAccessBlock.PublicAccessBlockConfiguration.BlockPublicPolicy: true
    GetBucketPolicy: NoSuchBucketPolicy
  options: ["--only=It"]

- <<: *blocked
  name: public-policy-reverted-with-its-block
  options: ["--only=It:PolicyDocument", "--only=Bucket:PublicAccessBlockConfiguration.BlockPublicPolicy"]
  requests:
    - PutPublicAccessBlock:
        <<: &shop {Bucket: shop, ExpectedBucketOwner: "123456789012"}
        PublicAccessBlockConfiguration: *open
    - PutBucketPolicy: {<<: *shop, Policy: *public}
  says: ""
  status: 0

- <<: *blocked
  name: policy-for-one-account-under-a-block
  why: A grant to any principal of one account is not public.
  properties:
    Bucket: {Ref: Bucket}
    PolicyDocument: &private
      Version: "2012-10-17"
      Statement: [{<<: *read, Condition: {StringEquals: {"aws:PrincipalAccount": "123456789012"}}}]
  responses:
    <<: *bucket
    GetBucketPolicy:
      Policy: >-
        {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject",
        "Resource": "arn:aws:s3:::shop/*", "Condition": {"StringEquals": {"aws:PrincipalAccount": "123456789012"}}}]}
  requests:
    - PutBucketPolicy: {<<: *shop, Policy: *private}
  says: ""
  status: 0

- &routed
  name: added-authorizer-of-a-route-that-stays
  why: API Gateway does not delete an authorizer that a route uses.
  source: behavioral/apigatewayv2/check_delete_authorizer_in_use_by_a_route_rejected.py
  resourceType: AWS::ApiGatewayV2::Api
  physicalId: a1b2c3
  properties: &http {Name: shop, ProtocolType: HTTP}
  others:
    Orders: ["AWS::ApiGatewayV2::Route", r1, {ApiId: {Ref: It}, RouteKey: GET /orders, AuthorizationType: AWS_IAM}]
  responses:
    GetApi: *http
    GetRoute: &route {RouteId: r1, RouteKey: GET /orders, AuthorizationType: AWS_IAM}
    GetRoutes: {Items: [*route]}
    GetAuthorizers: {Items: []}
  edit:
    GetRoute: &taken {<<: *route, AuthorizationType: JWT, AuthorizerId: auth1}
    GetRoutes.Items: [*taken]
    GetAuthorizers.Items: &added [{AuthorizerId: auth1, Name: other, AuthorizerType: JWT}]
  restores: {UpdateRoute: [GetRoute, GetRoutes], DeleteRoute: [GetRoutes]}
  options: ["--only=It:Authorizers.auth1"]
  requests: []
  says: Orders still uses it after this revert
  status: 2

- <<: *routed
  name: added-authorizer-reverted-with-its-route
  why: The route must let go of the authorizer first, although it depends on the API.
  options: ["--only=It:Authorizers.auth1", "--only=Orders:AuthorizationType"]
  requests:
    - UpdateRoute: {ApiId: a1b2c3, RouteId: r1, AuthorizationType: AWS_IAM, AuthorizerId: ""}
    - DeleteAuthorizer: &delete {ApiId: a1b2c3, AuthorizerId: auth1}
  says: ""
  status: 0

- <<: *routed
  name: added-authorizer-removed-with-its-added-route
  edit:
    GetRoutes.Items: [*route, {<<: *taken, RouteId: r2, RouteKey: GET /admin}]
    GetAuthorizers.Items: *added
  options: ["--only=It:Authorizers.auth1", "--only=It:Routes.GET:/admin"]
  requests:
    - DeleteRoute: {ApiId: a1b2c3, RouteId: r2}
    - DeleteAuthorizer: *delete
  says: ""
  status: 0

- name: added-authorizer-of-a-method-that-stays
  why: API Gateway does not delete an authorizer that a method uses.
  source: behavioral/apigateway/check_delete_authorizer_in_use_rejected.py
  resourceType: AWS::ApiGateway::RestApi
  physicalId: a1b2c3d4e5
  properties: {Name: shop}
  responses:
    GetResource: {Name: shop, RestApiId: a1b2c3d4e5}
    GetResources: {items: [{id: root, path: /}]}
    GetAuthorizers: {items: []}
  edit:
    GetResources.items.0.resourceMethods: {GET: {authorizationType: CUSTOM, authorizerId: auth1}}
    GetAuthorizers.items: [{id: auth1, name: other, type: TOKEN}]
  options: ["--only=It:Authorizers.auth1"]
  requests: []
  says: GET:/ still uses it after this revert
  status: 2

- &weighted
  name: grouped-record-replaced-by-weighted-records
  why: A simple record cannot exist beside weighted ones.
  source: behavioral/route53/check_record_without_set_identifier_at_the_name_and_type_of_a_weighted_set_rejected.py
  resourceType: AWS::Route53::RecordSetGroup
  physicalId: group
  properties: &group
    HostedZoneId: Z1
    RecordSets: [&declared {Name: www.example.com., Type: A, TTL: "60", ResourceRecords: [192.0.2.1]}]
  responses: &records
    ListResourceRecordSets:
      ResourceRecordSets: [&simple {Name: www.example.com., Type: A, TTL: 60, ResourceRecords: [{Value: 192.0.2.1}]}]
  edit:
    ListResourceRecordSets.ResourceRecordSets: [&blue {<<: *simple, SetIdentifier: blue, Weight: 1}]
  requests: []
  says: while the record www.example.com:A:blue exists
  status: 2

- <<: *weighted
  name: grouped-record-replaced-by-a-cname
  why: A CNAME must be alone at its name.
  source: behavioral/route53/check_rrset_cname_conflicts_with_same_name_record.py
  edit:
    ListResourceRecordSets.ResourceRecordSets: [{<<: *simple, Type: CNAME, ResourceRecords: [{Value: example.net}]}]
  says: while the record www.example.com:CNAME exists

- <<: *weighted
  name: grouped-record-reverted-with-the-record-that-replaced-it
  why: The deletion comes first, so the plan refuses nothing. Here it also brings the record back.
  properties: {<<: *group, HostedZoneId: {Ref: Zone}}
  others:
    Zone: ["AWS::Route53::HostedZone", Z1, {Name: example.com.}]
  responses:
    <<: *records
    GetHostedZone: &zone
      HostedZone: {Id: /hostedzone/Z1, Name: example.com., CallerReference: shop}
      DelegationSet: {NameServers: [ns-1.example.org]}
  options: ['--only=Zone:Records."www.example.com:A:blue"', "--only=It"]
  requests:
    - ChangeResourceRecordSets:
        HostedZoneId: Z1
        ChangeBatch: {Changes: [{Action: DELETE, ResourceRecordSet: *blue}]}
  says: ""
  status: 0

- <<: *weighted
  name: deleted-grouped-record-that-declares-no-multivalue-answer
  why: Route 53 rejects MultiValueAnswer if it is false.
  source: wire/route53/record-routing-policy-change-batch-refusals.json
  properties: {<<: *group, RecordSets: [{<<: *declared, MultiValueAnswer: false}]}
  edit: {ListResourceRecordSets.ResourceRecordSets: []}
  requests:
    - ChangeResourceRecordSets:
        HostedZoneId: Z1
        ChangeBatch: {Changes: [{Action: UPSERT, ResourceRecordSet: *simple}]}
  says: ""
  status: 0

- name: name-servers-of-the-zone-changed
  why: The zone's own NS record cannot be deleted, like its SOA record.
  source: behavioral/route53/check_op_delete_apex_soa_rejected.py
  resourceType: AWS::Route53::HostedZone
  physicalId: Z1
  properties: {Name: example.com.}
  responses:
    GetHostedZone: *zone
    ListResourceRecordSets:
      ResourceRecordSets: [{Name: example.com., Type: NS, TTL: 60, ResourceRecords: [{Value: ns-1.example.org}]}]
  edit: {ListResourceRecordSets.ResourceRecordSets.0.ResourceRecords.0.Value: ns.example.net}
  options: ['--only=It:Records."example.com:NS"']
  requests: []
  says: does not delete the NS record of the zone itself
  status: 2
