# Five regions, of which two may fail
# A write is acknowledged once three Postgres nodes have it.
# The default load saturates a machine with two CPUs; use --rate 20 there.
regions: [a, b, c, d, e]
areas: { na: a, eu: b, ap: c }
