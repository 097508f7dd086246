// Evaluate requests with iam-simulate. Reads {policy, requests} from stdin and prints one decision each.
const { runSimulation, runUnsafeSimulation } = require("@cloud-copilot/iam-simulate");

function buildKeyPolicy(account) {
  const Principal = { AWS: `arn:aws:iam::${account}:root` };
  return { Version: "2012-10-17", Statement: [{ Effect: "Allow", Principal, Action: "kms:*", Resource: "*" }] };
}

function buildSimulation(policy, { action, resource, account, context }) {
  return {
    request: {
      principal: `arn:aws:iam::${account}:role/simulated`,
      action,
      resource: { resource, accountId: account },
      contextVariables: context,
    },
    identityPolicies: [{ name: "policy", policy }],
    // KMS consults IAM policies only if the key policy delegates to the account, as the default one does.
    resourcePolicy: /:kms:.*:key\//.test(resource) ? buildKeyPolicy(account) : undefined,
    serviceControlPolicies: [],
    resourceControlPolicies: [],
  };
}

async function decide(policy, request) {
  if (request.session) {
    // Unlike the faster "unsafe" engine, this one checks the ARN against the action's resource types.
    const simulation = buildSimulation(JSON.parse(request.session), request);
    // The simulator's resource types are incomplete or ambiguous for these actions.
    const isAmbiguous = /^apigateway:|^(appsync|elasticloadbalancing):.*tag/i.test(request.action);
    // S3's API reference names this action, which is newer than the simulator's list.
    const isUnlisted = request.action === "s3:PutBucketDefaultStorageClass";
    const result = isAmbiguous || isUnlisted || request.resource === "*"
      ? { overallResult: runUnsafeSimulation(simulation, {}) }
      : await runSimulation(simulation, {});
    const decision = result.overallResult ?? result.errors.message;
    if (decision === "must.use.wildcard") return decide(policy, { ...request, resource: "*" });
    if (decision !== "Allowed") return decision;
  }
  const simulation = buildSimulation(policy, request);
  // The faster engine fails on resource policies, and the other one drops the encryption context.
  if (Object.keys(request.context).some((key) => key.startsWith("kms:EncryptionContext:"))) {
    delete simulation.resourcePolicy;
  }
  if (!simulation.resourcePolicy) return runUnsafeSimulation(simulation, {});
  const result = await runSimulation(simulation, {});
  if (result.errors) throw new Error(JSON.stringify(result.errors));
  return result.overallResult;
}

const { policy, requests } = JSON.parse(require("fs").readFileSync(0, "utf8"));
Promise.all(requests.map((request) => decide(policy, request))).then((decisions) =>
  console.log(JSON.stringify(decisions)),
);
