# Sources: raft.go in etcd-io/raft, and https://etcd.io/docs/latest/tuning/
# If etcd only coordinates another database, its election overlaps with that database's timers. It is then not reported
# as a phase of the outage, which is why those patterns have `members-only`.
patterns:
  - match: 'is starting a new election at term'
    members-only: true
    unless: 'MsgTimeoutNow'
    phase: election timeout
    setting: --election-timeout
  - match: 'became leader at term'
    members-only: true
    phase: election
  - match: 'is starting a new election at term|stepped down to follower since quorum is not active'
    when: no-failover
    unless: 'became leader at term|elected leader'
    cause: etcd had no quorum to elect a leader
  - match: 'database space exceeded'
    cause: etcd had reached its space quota, and refused writes
    setting: --quota-backend-bytes
  # In 3.5.16, the read timeout of a peer stream has no effect, and the keepalive is fixed (client/pkg/transport).
  # Until its peers reconnect, a member can send only 4 messages per round trip, and drops the rest.
  - match: 'dropped internal Raft message.*"remote-peer-name":"pipeline","remote-peer-active":true'
    when: returning
    cause: etcd's peers replace their dead streams only at a TCP keepalive, 30 s or more after the fault
