- name: other-appsync-user-pool
  why: The owner of the other pool or client decides who can sign in.
  resourceType: AWS::AppSync::GraphQLApi
  properties: {UserPoolConfig: {UserPoolId: ours}}
  aws: {UserPoolConfig: {UserPoolId: other}}
  atLeast: high

- name: other-appsync-additional-user-pool
  why: The owner of the other pool or client decides who can sign in.
  resourceType: AWS::AppSync::GraphQLApi
  properties: {AdditionalAuthenticationProviders: [{UserPoolConfig: {UserPoolId: ours}}]}
  aws: {AdditionalAuthenticationProviders: [{UserPoolConfig: {UserPoolId: other}}]}
  atLeast: high

- name: other-appsync-oidc-client
  why: The owner of the other pool or client decides who can sign in.
  resourceType: AWS::AppSync::GraphQLApi
  properties: {OpenIDConnectConfig: {ClientId: ours}}
  aws: {OpenIDConnectConfig: {ClientId: other}}
  atLeast: high

- name: other-appsync-events-user-pool
  why: The owner of the other pool or client decides who can sign in.
  resourceType: AWS::AppSync::Api
  properties: {EventConfig: {AuthProviders: [{CognitoConfig: {UserPoolId: ours}}]}}
  aws: {EventConfig: {AuthProviders: [{CognitoConfig: {UserPoolId: other}}]}}
  atLeast: high

- name: other-identity-pool-login-provider
  why: The owner of the other pool or client decides who can sign in.
  resourceType: AWS::Cognito::IdentityPool
  properties: {SupportedLoginProviders: {accounts: ours}}
  aws: {SupportedLoginProviders: {accounts: other}}
  atLeast: high

- name: other-opensearch-user-pool
  why: The owner of the other pool or client decides who can sign in.
  resourceType: AWS::OpenSearchService::Domain
  properties: {CognitoOptions: {UserPoolId: ours}}
  aws: {CognitoOptions: {UserPoolId: other}}
  atLeast: high

- name: other-listener-user-pool-client
  why: The owner of the other pool or client decides who can sign in.
  resourceType: AWS::ElasticLoadBalancingV2::Listener
  properties: {DefaultActions: [{AuthenticateCognitoConfig: {UserPoolClientId: ours}}]}
  aws: {DefaultActions: [{AuthenticateCognitoConfig: {UserPoolClientId: other}}]}
  atLeast: high

- name: other-work-team-user-pool
  why: The owner of the other pool or client decides who can sign in.
  resourceType: AWS::SageMaker::Workteam
  properties: {MemberDefinitions: [{CognitoMemberDefinition: {CognitoUserPool: ours}}]}
  aws: {MemberDefinitions: [{CognitoMemberDefinition: {CognitoUserPool: other}}]}
  atLeast: high
