# One region, without failover
# `./firedrill run region-restart` measures the downtime of a restart.
regions: [a]
areas: { na: a }
commit: async
