# Not everything is everywhere. Region a does not hold stock: its clients read and write that in other regions. Region d has no Redis.
regions: [a, b, c, d]
witness: w
areas: { na: a, eu: b, ap: c }
home: a
more-data-sets: { stock: b }
replicas: { stock: [b, c, d] }
stores: { redis: [a, b, c] }
