# Four regions with partial data placement
# Region a has no replica of stock, so its clients use other regions for it. Region d has no Redis.
regions: [a, b, c, d]
witness: w
areas: { na: a, eu: b, ap: c }
home: a
more-data-sets: { stock: b }
replicas: { stock: [b, c, d] }
stores: { redis: [a, b, c] }
