# Two data sets with different home regions
# They run on the same hosts. If region a fails, orders fails over and stock does not.
regions: [a, b, c]
areas: { na: a, eu: b, ap: c }
home: a
more-data-sets: { stock: b }
