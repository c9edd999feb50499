# Sources: ReplicationControlManager, QuorumController and Partition in apache/kafka, at the log level INFO.
patterns:
  - match: 'Becoming the active controller at epoch'
    members-only: true
    phase: controller election
    setting: controller.quorum.fetch.timeout.ms
  - match: 'Fencing broker \d+.* because its session has timed out'
    members-only: true
    phase: broker session timeout
    setting: broker.session.timeout.ms
  - match: 'Leader .* starts at leader epoch'
    when: lost-in-failover
    cause: Kafka elected a leader that had not replicated them
    setting: acks=all with min.insync.replicas=2
  - match: 'NotEnoughReplicasException'
    cause: Kafka had too few replicas in sync to accept writes
    setting: min.insync.replicas
