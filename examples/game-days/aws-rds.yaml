# UNTESTED: never run against AWS. For Aurora, use failover-db-cluster and db-cluster-available.
title: RDS Multi-AZ failover
parameters: { region: us-east-1, instance: my-database }
objectives: { rto: 2m, rpo: 0s }
load: { rate: 10/s, reads: 0 }
abort-when: { no-acks-for: 5m }
method:
  - hold: 10s
  - fault:
      id: failover
      kind: command
      inject: aws --region ${region} rds reboot-db-instance --db-instance-identifier ${instance} --force-failover
      # RDS rebuilds the standby, so there is nothing to undo.
      heal: aws --region ${region} rds wait db-instance-available --db-instance-identifier ${instance}
      within: 15m
  # Waits for the outage to begin, and then to end.
  - wait-for: { event: steady, within: 10m }
  - hold: 30s
  - heal: failover
