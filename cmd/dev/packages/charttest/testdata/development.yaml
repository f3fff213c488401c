replicas: 1
insecure: true
zones: {spread: none, rack: false}
separateNodes: none
disruptionBudget: {enabled: false}
serviceAccount: {name: default}
podSecurityContext: {runAsUser: null, runAsGroup: null, fsGroup: null}
resources: null
settings: {cluster.rack: laptop}
