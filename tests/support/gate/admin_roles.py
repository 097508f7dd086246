"""Names of roles that IAM and the planner must tell apart in the same way."""

ADMIN_ROLES = (
    "OrganizationAccountAccessRole",
    "AWSCloudFormationStackSetExecutionRole",
    "AWSCloudFormationStackSetAdministrationRole",
    "stacksets-exec-0a1b2c3d4e5f60718293a4b5c6d7e8f9",
    "AWSControlTowerExecution",
    "service-role/AWSControlTowerAdmin",
    "aws-controltower-AdministratorExecutionRole",
    "aws-reserved/sso.amazonaws.com/eu-west-1/AWSReservedSSO_Admin_0123456789abcdef",
    "cdk-hnb659fds-cfn-exec-role-111122223333-us-east-1",
    "cdk-team1-deploy-role-111122223333-eu-west-1",
    "cdk-team1-file-publishing-role-111122223333-eu-west-1",
)
ORDINARY_ROLES = (
    "cdk-shop-deploy-role",
    "cdk-shop-WorkerRole1A2B3C4D-xYz",
    "MyOrganizationAccountAccessRole",
)
