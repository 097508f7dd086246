"""One case for each kind of child of APIs and user pools."""

from tests.support.reverts.child_cases import Client, Steps, case


def _create_rest_api(client: Client) -> tuple[str, str]:
    api = client("apigateway").create_rest_api(name="shop")["id"]
    return api, client("apigateway").get_resources(restApiId=api)["items"][0]["id"]


@case("Resources", "low")
def rest_resource(client: Client) -> Steps:
    api, root = _create_rest_api(client)
    yield "ApiGateway::RestApi", api, {}
    created = client("apigateway").create_resource(restApiId=api, parentId=root, pathPart="admin")
    yield "ApiGateway::Resource", created["id"], {"RestApiId": api}


@case("Methods", "critical")
def rest_method(client: Client) -> Steps:
    api, root = _create_rest_api(client)
    yield "ApiGateway::RestApi", api, {}
    client("apigateway").put_method(
        restApiId=api, resourceId=root, httpMethod="GET", authorizationType="NONE"
    )
    yield (
        "ApiGateway::Method",
        f"{api}|{root}|GET",
        {"RestApiId": api, "ResourceId": root, "HttpMethod": "GET"},
    )


@case("Stages", "high")
def rest_stage(client: Client) -> Steps:
    api, root = _create_rest_api(client)
    method = {"restApiId": api, "resourceId": root, "httpMethod": "GET"}
    client("apigateway").put_method(**method, authorizationType="NONE")
    client("apigateway").put_integration(**method, type="MOCK")
    operation = {"x-amazon-apigateway-integration": {"type": "mock"}}
    yield "ApiGateway::RestApi", api, {"Body": {"paths": {"/": {"get": operation}}}}
    client("apigateway").create_deployment(restApiId=api, stageName="test")
    yield "ApiGateway::Stage", "test", {"RestApiId": api, "StageName": "test"}


@case("Authorizers", "high")
def rest_authorizer(client: Client) -> Steps:
    api, _ = _create_rest_api(client)
    yield "ApiGateway::RestApi", api, {}
    created = client("apigateway").create_authorizer(restApiId=api, name="a", type="TOKEN")
    yield "ApiGateway::Authorizer", created["id"], {"RestApiId": api}


@case("ApiKeys", "high")
def rest_key(client: Client) -> Steps:
    gateway, (api, _) = client("apigateway"), _create_rest_api(client)
    key = gateway.create_api_key(name="partner", value="planted-provider-value")["id"]
    plan, unrelated = (
        gateway.create_usage_plan(name=name, apiStages=[{"apiId": name, "stage": "prod"}])["id"]
        for name in (api, "other")
    )
    gateway.create_usage_plan_key(usagePlanId=unrelated, keyId=key, keyType="API_KEY")
    yield "ApiGateway::RestApi", api, {}
    gateway.create_usage_plan_key(usagePlanId=plan, keyId=key, keyType="API_KEY")
    yield "ApiGateway::UsagePlanKey", f"{key}:{plan}", {"KeyId": key, "UsagePlanId": plan}


def _create_http_api(client: Client) -> str:
    return str(client("apigatewayv2").create_api(Name="shop", ProtocolType="HTTP")["ApiId"])


@case("Routes", "critical")
def http_route(client: Client) -> Steps:
    yield "ApiGatewayV2::Api", (api := _create_http_api(client)), {}
    request = {"ApiId": api, "RouteKey": "GET /admin"}
    yield "ApiGatewayV2::Route", client("apigatewayv2").create_route(**request)["RouteId"], request


@case("Stages", "high")
def http_stage(client: Client) -> Steps:
    yield "ApiGatewayV2::Api", (api := _create_http_api(client)), {}
    client("apigatewayv2").create_stage(ApiId=api, StageName="test")
    yield "ApiGatewayV2::Stage", "test", {"ApiId": api, "StageName": "test"}


@case("Authorizers", "high")
def http_authorizer(client: Client) -> Steps:
    yield "ApiGatewayV2::Api", (api := _create_http_api(client)), {}
    created = client("apigatewayv2").create_authorizer(
        ApiId=api, Name="a", AuthorizerType="JWT", IdentitySource=["$request.header.a"]
    )
    yield "ApiGatewayV2::Authorizer", created["AuthorizerId"], {"ApiId": api}


def _create_graphql_api(client: Client) -> str:
    return str(
        client("appsync").create_graphql_api(name="shop", authenticationType="API_KEY")["graphqlApi"]["apiId"]
    )


@case("ApiKeys", "high")
def graphql_key(client: Client) -> Steps:
    yield "AppSync::GraphQLApi", (api := _create_graphql_api(client)), {}
    key = client("appsync").create_api_key(apiId=api)["apiKey"]["id"]
    yield "AppSync::ApiKey", f"{api}|{key}", {"ApiId": api}


@case("Resolvers", "high")
def graphql_resolver(client: Client) -> Steps:
    yield "AppSync::GraphQLApi", (api := _create_graphql_api(client)), {}
    client("appsync").create_type(apiId=api, definition="type Query { all: String }", format="SDL")
    client("appsync").create_resolver(apiId=api, typeName="Query", fieldName="all")
    yield "AppSync::Resolver", f"{api}|Query|all", {"ApiId": api, "TypeName": "Query", "FieldName": "all"}


def _create_pool(client: Client) -> str:
    return str(client("cognito-idp").create_user_pool(PoolName="users")["UserPool"]["Id"])


@case("Clients", "high")
def pool_client(client: Client) -> Steps:
    yield "Cognito::UserPool", (pool := _create_pool(client)), {}
    created = client("cognito-idp").create_user_pool_client(
        UserPoolId=pool, ClientName="a", GenerateSecret=True
    )
    yield "Cognito::UserPoolClient", f"{pool}|{created['UserPoolClient']['ClientId']}", {"UserPoolId": pool}


@case("IdentityProviders", "high")
def pool_provider(client: Client) -> Steps:
    yield "Cognito::UserPool", (pool := _create_pool(client)), {}
    request = {"UserPoolId": pool, "ProviderName": "Google", "ProviderType": "Google"}
    client("cognito-idp").create_identity_provider(
        **request, ProviderDetails={"client_id": "a", "client_secret": "planted-provider-value"}
    )
    yield "Cognito::UserPoolIdentityProvider", f"{pool}|Google", request


@case("Groups", "medium", removable=False)
def pool_group(client: Client) -> Steps:
    yield "Cognito::UserPool", (pool := _create_pool(client)), {}
    client("cognito-idp").create_group(UserPoolId=pool, GroupName="admins")
    yield "Cognito::UserPoolGroup", f"{pool}|admins", {"UserPoolId": pool}
