- name: user-tag-in-another-case
  why: IAM has one tag for keys that differ only in case, so a removal after the addition would delete it.
  source: behavioral/iam/check_user_and_role_tag_keys_case_insensitive.py
  resourceType: AWS::IAM::User
  physicalId: ci
  properties: {UserName: ci, Tags: [{Key: Team, Value: shop}]}
  responses:
    GetUser:
      User: {UserName: ci, UserId: AIDA1, Path: /, Arn: "arn:aws:iam::123456789012:user/ci", Tags: [{Key: Team, Value: shop}]}
    GetLoginProfile: NoSuchEntity
    ListAttachedUserPolicies: {AttachedPolicies: []}
    ListGroupsForUser: {Groups: []}
    ListUserPolicies: {PolicyNames: []}
  edit: {GetUser.User.Tags.0.Key: team}
  captured: true
  requests:
    - UntagUser: {UserName: ci, TagKeys: [team]}
    - TagUser: {UserName: ci, Tags: [{Key: Team, Value: shop}]}

- &renamed
  name: inline-policy-renamed-near-the-quota
  why: A user's inline policies may have 2,048 characters together, so the copy must go before the original is back.
  source: behavioral/iam/check_iam_bound_deep_iam_3_user_inline_policy_aggregate_over_2048_rejected.py
  resourceType: AWS::IAM::User
  physicalId: ci
  properties:
    UserName: ci
    Policies:
      - PolicyName: uploads
        PolicyDocument: &large
          Version: "2012-10-17"
          Statement:
            - Effect: Allow
              Action: s3:PutObject
              Resource:
                - arn:aws:s3:::shop-uploads-of-the-nightly-export/reports/by-region/by-customer/part-00/*
                - arn:aws:s3:::shop-uploads-of-the-nightly-export/reports/by-region/by-customer/part-01/*
                - arn:aws:s3:::shop-uploads-of-the-nightly-export/reports/by-region/by-customer/part-02/*
                - arn:aws:s3:::shop-uploads-of-the-nightly-export/reports/by-region/by-customer/part-03/*
                - arn:aws:s3:::shop-uploads-of-the-nightly-export/reports/by-region/by-customer/part-04/*
                - arn:aws:s3:::shop-uploads-of-the-nightly-export/reports/by-region/by-customer/part-05/*
                - arn:aws:s3:::shop-uploads-of-the-nightly-export/reports/by-region/by-customer/part-06/*
                - arn:aws:s3:::shop-uploads-of-the-nightly-export/reports/by-region/by-customer/part-07/*
                - arn:aws:s3:::shop-uploads-of-the-nightly-export/reports/by-region/by-customer/part-08/*
                - arn:aws:s3:::shop-uploads-of-the-nightly-export/reports/by-region/by-customer/part-09/*
                - arn:aws:s3:::shop-uploads-of-the-nightly-export/reports/by-region/by-customer/part-10/*
                - arn:aws:s3:::shop-uploads-of-the-nightly-export/reports/by-region/by-customer/part-11/*
  responses:
    GetUser:
      User: {UserName: ci, UserId: AIDA1, Path: /, Arn: "arn:aws:iam::123456789012:user/ci"}
    GetLoginProfile: NoSuchEntity
    ListAttachedUserPolicies: {AttachedPolicies: []}
    ListGroupsForUser: {Groups: []}
    ListUserPolicies: {PolicyNames: [uploads]}
    GetUserPolicy: {PolicyDocument: *large}
  edit: {ListUserPolicies.PolicyNames: [uploads-v2]}
  options: ["--only=It:Policies.uploads", "--only=It:Policies.uploads-v2"]
  requests:
    - DeleteUserPolicy: {UserName: ci, PolicyName: uploads-v2}
    - PutUserPolicy: {UserName: ci, PolicyName: uploads, PolicyDocument: *large}

- name: inline-policy-renamed-within-the-quota
  why: A role's inline policies may have 10,240 characters, so it need not be without its permissions.
  source: behavioral/iam/check_iam_bound_deep_iam_3_role_inline_policy_over_10240_significant_chars_rejected.py
  resourceType: AWS::IAM::Role
  physicalId: ci
  properties:
    RoleName: ci
    AssumeRolePolicyDocument: &trust
      Version: "2012-10-17"
      Statement: [{Effect: Allow, Action: sts:AssumeRole, Principal: {Service: lambda.amazonaws.com}}]
    Policies: [{PolicyName: uploads, PolicyDocument: *large}]
  responses:
    GetRole:
      Role: {RoleName: ci, RoleId: AROA1, Path: /, Arn: "arn:aws:iam::123456789012:role/ci", AssumeRolePolicyDocument: *trust}
    ListAttachedRolePolicies: {AttachedPolicies: []}
    ListRolePolicies: {PolicyNames: [uploads]}
    GetRolePolicy: {PolicyDocument: *large}
  edit: {ListRolePolicies.PolicyNames: [uploads-v2]}
  options: ["--only=It:Policies.uploads", "--only=It:Policies.uploads-v2"]
  requests:
    - PutRolePolicy: {RoleName: ci, PolicyName: uploads, PolicyDocument: *large}
    - DeleteRolePolicy: {RoleName: ci, PolicyName: uploads-v2}

- name: inline-policy-beside-a-copy-that-stays
  why: Both policies together exceed a user's 2,048 characters.
  <<: *renamed
  options: ["--only=It:Policies.uploads"]
  requests: []
  says: would exceed IAM's quota of 2,048 characters
  status: 2

- name: console-login-just-added
  why: IAM cannot delete a login profile for a short time after its creation.
  source: behavioral/iam/check_entity_temporarily_unmodifiable_enforced.py
  resourceType: AWS::IAM::User
  physicalId: ci
  properties: {UserName: ci}
  responses:
    GetUser:
      User: {UserName: ci, UserId: AIDA1, Path: /, Arn: "arn:aws:iam::123456789012:user/ci"}
    GetLoginProfile: NoSuchEntity
  edit: {GetLoginProfile: {LoginProfile: {UserName: ci}}}
  rejections: {DeleteLoginProfile: [EntityTemporarilyUnmodifiable]}
  requests:
    - DeleteLoginProfile: {UserName: ci}
    - DeleteLoginProfile: {UserName: ci}
