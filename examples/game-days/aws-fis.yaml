# UNTESTED: never run against AWS. The experiment must last longer than the recovery.
title: AWS FIS experiment
parameters: { region: us-east-1, template: EXT123456789 }
objectives: { rto: 2m, rpo: 0s }
load: { rate: 10/s, reads: 0 }
abort-when: { no-acks-for: 5m }
method:
  - hold: 10s
  - fault:
      id: failover
      kind: command
      inject: aws --region ${region} fis start-experiment --experiment-template-id ${template}
      # Stops every active experiment of the template, which works even if inject was interrupted.
      heal: |
        ids=$(aws --region ${region} fis list-experiments --experiment-template-id ${template} --output text \
          --query "experiments[?contains(['pending', 'initiating', 'running'], state.status)].id")
        for id in $ids; do aws --region ${region} fis stop-experiment --id "$id"; done
  # Waits for the outage to begin, and then to end.
  - wait-for: { event: steady, within: 10m }
  - hold: 30s
  - heal: failover
