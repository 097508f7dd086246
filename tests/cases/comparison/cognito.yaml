- name: cognito-schema-filled
  why: Cognito answers every standard attribute and fills in constraints that nobody declared.
  resource:
    resourceType: AWS::Cognito::UserPool
    properties:
      UserPoolName: shoppers
      Schema:
      - {Name: phone_number, Required: true}
      - {Name: tenant, AttributeDataType: String, Mutable: false}
    aws:
      UserPoolName: shoppers
      Schema:
      - Name: email
        AttributeDataType: String
        DeveloperOnlyAttribute: false
        Mutable: true
        Required: false
        StringAttributeConstraints: {MinLength: '0', MaxLength: '2048'}
      - Name: custom:tenant
        AttributeDataType: String
        DeveloperOnlyAttribute: false
        Mutable: false
        Required: false
        StringAttributeConstraints: {}
      - Name: phone_number
        AttributeDataType: String
        DeveloperOnlyAttribute: false
        Mutable: true
        Required: true
        StringAttributeConstraints: {MinLength: '0', MaxLength: '2048'}
  outcome: clean

- name: client-defaults
  why: Cognito fills in defaults.
  resource:
    resourceType: AWS::Cognito::UserPoolClient
    physicalId: eu-west-1_Abc|c1
    provisionedBy: cc-api
    properties: {UserPoolId: eu-west-1_Abc, ClientName: web}
    aws:
      UserPoolId: eu-west-1_Abc
      ClientName: web
      EnableTokenRevocation: true
      AuthSessionValidity: 3
      RefreshTokenValidity: 30
  outcome: clean

- name: revocation-off
  why: Older clients have token revocation off by default, so this value proves no edit.
  resource:
    resourceType: AWS::Cognito::UserPoolClient
    physicalId: eu-west-1_Abc|c1
    provisionedBy: cc-api
    properties: {UserPoolId: eu-west-1_Abc, ClientName: web}
    aws:
      UserPoolId: eu-west-1_Abc
      ClientName: web
      EnableTokenRevocation: false
      AuthSessionValidity: 3
      RefreshTokenValidity: 30
  outcome: clean

- name: device-tracking-turned-off
  why: The block turns tracking on, even if both flags are false.
  resource:
    resourceType: AWS::Cognito::UserPool
    properties: {DeviceConfiguration: {ChallengeRequiredOnNewDevice: false, DeviceOnlyRememberedOnUserPrompt: false}}
    aws: {DeviceConfiguration: {}}
  outcome: drifted
  changed: [DeviceConfiguration]
