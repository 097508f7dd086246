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
