# Three regions with intercontinental latencies
# a is in North America, b in Europe and c in East Asia. The delays are one-way examples: use half of your measured RTT.
# While a is down, every commit crosses the longest link, and writes from ap exceed the default p99 limit of 500 ms.
# For region-loss to pass, add --set 'steady-state-hypothesis.p99=<= 800ms'.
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
