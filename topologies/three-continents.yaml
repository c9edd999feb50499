# Regions at unequal distances: a in North America, b in Europe, c in East Asia. The delays are examples. For your own, halve the round
# trips that you measure. While a is lost, each commit has to cross the longest link, and writes from ap miss the usual p99 of
# 500 ms: region-loss fails here, unless you allow more with --set 'steady-state-hypothesis.p99=<= 800ms'.
regions: [a, b, c]
areas: { na: a, eu: b, ap: c }
links:
  a <-> b: 35ms
  a <-> c: 75ms
  b <-> c: 100ms
  na <-> a: 10ms
  na <-> b: 45ms
  na <-> c: 80ms
  eu <-> a: 45ms
  eu <-> b: 10ms
  eu <-> c: 105ms
  ap <-> a: 80ms
  ap <-> b: 105ms
  ap <-> c: 10ms
