# Three regions and three client areas (the default)
regions: [a, b, c]
areas: { na: a, eu: b, ap: c }
