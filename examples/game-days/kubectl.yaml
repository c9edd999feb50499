# UNTESTED: never run against Kubernetes. The labels are those of CloudNativePG.
title: Delete the primary's pod
parameters: { context: staging, namespace: default, cluster: main }
objectives: { rto: 60s, rpo: 0s }
load: { rate: 10/s, reads: 0 }
abort-when: { no-acks-for: 5m }
method:
  - hold: 10s
  - fault:
      id: failover
      kind: command
      inject: >-
        kubectl --context ${context} -n ${namespace} delete pod --grace-period=1 --wait=false
        -l cnpg.io/cluster=${cluster},cnpg.io/instanceRole=primary
      # The operator replaces the pod, so there is nothing to undo.
      heal: >-
        kubectl --context ${context} -n ${namespace} wait --for=condition=Ready --timeout=9m
        clusters.postgresql.cnpg.io/${cluster}
      within: 10m
  # Waits for the outage to begin, and then to end.
  - wait-for: { event: steady, within: 10m }
  - hold: 30s
  - heal: failover
