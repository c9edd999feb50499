# Five regions, so that two may be lost at a time: a write is acknowledged once three Postgres have it.
# The runbooks' usual load saturates two processors here: add --set load.rate=20/s.
regions: [a, b, c, d, e]
areas: { na: a, eu: b, ap: c }
