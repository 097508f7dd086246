- name: key-algorithm-with-a-hyphen
  why: ACM returns the algorithm with a hyphen.
  source: wire/acm/certificate-dns-explicit-key-algorithm-and-logging-pending-validation-tags-and-not-found.json
  resource:
    resourceType: AWS::CertificateManager::Certificate
    properties: {KeyAlgorithm: RSA_2048}
    aws: {KeyAlgorithm: RSA-2048}
  outcome: clean

- name: other-key-algorithm
  why: Only the separator may differ.
  resource:
    resourceType: AWS::CertificateManager::Certificate
    properties: {KeyAlgorithm: RSA_2048}
    aws: {KeyAlgorithm: RSA-1024}
  outcome: drifted
  changed: [KeyAlgorithm]

- name: client-certificate-is-not-logged
  why: A client certificate starts without transparency logging.
  source: wire/acm/request-certificate-usage-enum.json
  resource:
    resourceType: AWS::CertificateManager::Certificate
    properties: {CertificateUsage: CLIENT_AUTH_ONLY}
    aws: {CertificateTransparencyLoggingPreference: DISABLED}
  outcome: clean

- name: transparency-logging-turned-off
  why: An ordinary certificate starts with it.
  resource:
    resourceType: AWS::CertificateManager::Certificate
    properties: {DomainName: example.com}
    aws: {DomainName: example.com, CertificateTransparencyLoggingPreference: DISABLED}
  outcome: clean
  undeclared: [CertificateTransparencyLoggingPreference]
