# start.sh appends the addresses and seeds.
cluster_name: firedrill
partitioner: org.apache.cassandra.dht.Murmur3Partitioner
endpoint_snitch: GossipingPropertyFileSnitch
num_tokens: 1
storage_compatibility_mode: NONE

# Version 2 needs fewer round trips than the default.
paxos_variant: v2
# With the default, periodic, a power loss can erase acknowledged writes and Paxos promises.
commitlog_sync: batch

# Recover within seconds. By default, a stalled connection lasts 30 s, and hints stay in memory for 10 s.
internode_tcp_user_timeout: 5s
hints_flush_period: 1s
read_request_timeout: 2s
counter_write_request_timeout: 2s

# Sizes for three nodes on one small machine.
memtable_heap_space: 48MiB
memtable_offheap_space: 16MiB
key_cache_size: 4MiB
networking_cache_size: 16MiB
commitlog_segment_size: 8MiB
commitlog_total_space: 128MiB
concurrent_reads: 8
concurrent_writes: 8
concurrent_counter_writes: 8
