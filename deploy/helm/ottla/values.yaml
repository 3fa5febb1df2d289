# The image, with its tag or digest. Required: build it with deploy/image/build, and push it to your registry.
image: ""
imagePullSecrets: []

# The number of nodes. Every node is a broker, and its id is the ordinal of its pod.
replicas: 3
# The number of voters in the metadata quorum: 1, 3 or 5. It cannot change after installation. The voters are the nodes
# with the lowest ids.
controllers: 3
# The cluster id. By default, it is derived from the namespace and the release name.
clusterId: ""
# The DNS domain of the Kubernetes cluster.
clusterDomain: cluster.local

# Properties for all nodes. They override the chart's own. A change restarts the nodes one at a time.
config: {}
# Sources of environment variables, for properties that are secret. Example: [{secretRef: {name: ottla-secrets}}]
envFrom: []

# Runs `ottla apply` in a Job after each installation and upgrade. See `ottla docs operate/apply`.
apply:
  # The text of the file, as from --set-file apply.file=cluster.yaml, or its sections.
  file: null
  # Further arguments. Example: ["--prune=topics=billing.*", "--yes"]
  args: []
  # Sources of environment variables, for passwords. Example: [{secretRef: {name: ottla-users}}]
  envFrom: []

# Creates the cluster from a backup in the store that `config` names. Needs empty volumes and a new `clusterId`.
restore:
  # The id of the lost cluster.
  from: ""
  # Further arguments of `ottla restore`. Example: ["--at=2030-01-31T12:00:00Z"]
  args: []

security:
  # Requires TLS, a login and ACLs on every port. With false, every client can do everything, unless `tls` and `config`
  # say otherwise. It cannot change after installation.
  enabled: true
  # The name of your own Secret, in place of a generated one. Needed with `helm template` and Argo CD, which would
  # generate another one each time. See `ottla docs reference/deployment`.
  secretName: ""

# Your own certificates and mutual TLS, in place of generated certificates and passwords.
tls:
  # The name of a Secret with the keys below. If set, every port uses TLS, and nodes authenticate each other.
  secretName: ""
  # The private key and the certificate chain, in one PEM file.
  keystoreKey: tls-combined.pem
  # The certificates of the trusted CAs.
  truststoreKey: ca.crt
  # Whether clients must present a certificate: none, requested or required.
  clientAuth: none

# A listener for clients outside Kubernetes, with one Service per node. See `ottla docs operate/kubernetes`.
external:
  # NodePort or LoadBalancer. By default, there is no such listener.
  type: ""
  # The name or the address at which clients reach a node, with {id} for its id. Example: kafka-{id}.example.com
  host: ""
  # With NodePort, the port of node 0. The other nodes have the following ports. A load balancer has port 9092.
  firstNodePort: 30092
  # How clients log in: with a password (scram), or with a certificate, which needs tls.secretName. With none, everyone
  # who can reach the address is let in.
  authentication: scram
  # With LoadBalancer, the networks that may connect. Example: [192.0.2.0/24]
  sourceRanges: []
  # Annotations of the Services, with {id} for the node's id.
  annotations: {}

# The volume of each node. These values cannot change after installation.
storage:
  size: 100Gi
  # By default, the cluster's default storage class is used.
  className: ""

# A memory limit also limits the page cache, from which consumers read recent records.
resources:
  requests:
    cpu: 500m
    memory: 1Gi

# The identity of the nodes, to which a cloud binds its role for the object store. By default, they have the
# namespace's account, which other pods share.
serviceAccount:
  create: false
  # The name of an existing account, or of the one to create. By default, that has the name of the StatefulSet.
  name: ""
  # Annotations of a created account. Example: {eks.amazonaws.com/role-arn: "arn:aws:iam::111122223333:role/ottla"}
  annotations: {}

# Further labels of the nodes. Example: {azure.workload.identity/use: "true"}
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
# By default, the pods prefer different machines.
affinity: {}
topologySpreadConstraints: []
