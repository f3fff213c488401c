image: {repository: example.test/troupe}
clusterSecret: {name: cluster-secret}
