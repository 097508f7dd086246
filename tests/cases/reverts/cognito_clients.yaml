- name: rotation-replaced-the-refresh-flow
  why: Cognito rejects the flow ALLOW_REFRESH_TOKEN_AUTH while refresh tokens rotate.
  source: behavioral/cognito-idp/check_deep_cognito_idp_2_token_rotation_invalid_config_rejected.py
  resourceType: AWS::Cognito::UserPoolClient
  physicalId: web1
  properties: &client
    UserPoolId: us-east-1_pool
    ExplicitAuthFlows: &flows [ALLOW_REFRESH_TOKEN_AUTH, ALLOW_USER_SRP_AUTH]
  responses:
    GetResource: {<<: *client, ClientId: web1, ClientName: web, RefreshTokenRotation: {Feature: DISABLED, RetryGracePeriodSeconds: 0}}
  edit:
    GetResource.ExplicitAuthFlows: [ALLOW_USER_SRP_AUTH]
    GetResource.RefreshTokenRotation: {Feature: ENABLED, RetryGracePeriodSeconds: 0}
  options: ["--only=It:ExplicitAuthFlows"]
  requests:
    - UpdateResource:
        - {op: add, path: /ExplicitAuthFlows, value: *flows}
        - {op: add, path: /RefreshTokenRotation/Feature, value: DISABLED}

- name: callback-added-as-default
  why: The default redirect must be one of the callback URLs.
  source: wire/cognito-idp/osc-dashboards-callback-repoint-to-alb.json
  resourceType: AWS::Cognito::UserPoolClient
  physicalId: web1
  properties: &hosted {UserPoolId: us-east-1_pool, CallbackURLs: ["https://shop.example.com/"]}
  responses:
    GetResource: {<<: *hosted, ClientId: web1, ClientName: web}
  edit:
    GetResource.CallbackURLs: ["https://shop.example.com/", "https://test.example.com/"]
    GetResource.DefaultRedirectURI: https://test.example.com/
  requests:
    - UpdateResource:
        - {op: add, path: /CallbackURLs, value: ["https://shop.example.com/"]}
        - {op: remove, path: /DefaultRedirectURI}

- name: provider-identifier-added
  why: UpdateIdentityProvider keeps the identifiers that a request omits.
  source: behavioral/cognito-idp/check_update_identity_provider_preserves_omitted_fields.py
  resourceType: AWS::Cognito::UserPoolIdentityProvider
  physicalId: us-east-1_pool|Staff
  captured: true
  properties: &provider
    UserPoolId: us-east-1_pool
    ProviderName: Staff
    ProviderType: SAML
    ProviderDetails: {MetadataURL: "https://login.example.com/saml"}
  responses:
    GetResource: *provider
  edit: {GetResource.IdpIdentifiers: [example.org]}
  requests:
    - UpdateResource: [{op: add, path: /IdpIdentifiers, value: []}]

- name: refresh-flow-replaced-the-rotation
  why: Cognito rejects the rotation of refresh tokens while the client has the flow ALLOW_REFRESH_TOKEN_AUTH.
  source: behavioral/cognito-idp/check_deep_cognito_idp_2_token_rotation_invalid_config_rejected.py
  resourceType: AWS::Cognito::UserPoolClient
  physicalId: web1
  properties: &rotating
    UserPoolId: us-east-1_pool
    ExplicitAuthFlows: [ALLOW_USER_SRP_AUTH]
    RefreshTokenRotation: {Feature: ENABLED}
  responses:
    GetResource: {<<: *rotating, ClientId: web1, ClientName: web}
  edit: {GetResource.ExplicitAuthFlows: *flows, GetResource.RefreshTokenRotation.Feature: DISABLED}
  options: ["--only=It:RefreshTokenRotation"]
  requests:
    - UpdateResource:
        - {op: add, path: /ExplicitAuthFlows, value: [ALLOW_USER_SRP_AUTH]}
        - {op: add, path: /RefreshTokenRotation/Feature, value: ENABLED}

- name: developer-provider-added
  why: UpdateIdentityPool succeeds, but keeps the name.
  source: behavioral/cognito-identity/check_update_identity_pool_developer_provider_name_immutable_rejected.py
  resourceType: AWS::Cognito::IdentityPool
  physicalId: us-east-1:1111
  captured: true
  properties: &identities {IdentityPoolName: shop, AllowUnauthenticatedIdentities: false}
  responses:
    GetResource: {<<: *identities, DeveloperProviderName: ""}
  edit: {GetResource.DeveloperProviderName: login.example.com}
  requests: []
  says: keeps the first developer provider name
  status: 2
