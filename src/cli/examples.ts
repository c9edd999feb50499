/** Example arguments for the help of each command. The key `firedrill` is the top-level help. */
export const helpExamples: Readonly<Record<string, readonly string[]>> = {
  firedrill: ['run region-loss', 'list runbooks', 'help run', 'down'],
  run: [
    'run region-loss',
    'run region-loss --vary topology.links=10ms,80ms --runs 5',
    'run region-loss --topology new.yaml --baseline old.yaml --margin 20%',
    'run gamedays/lose-a-region.yaml --dry-run',
    'run --all --skip-manual --junit junit.xml',
  ],
  map: ['map', 'map --service cache --fault refused,silent', 'map --save'],
  watch: [
    'watch "$DATABASE_URL" --dry-run',
    'watch "$DATABASE_URL" --rto 30s',
    'watch https://app.example/health --for 10m',
  ],
  cleanup: ['cleanup "$DATABASE_URL"', 'cleanup "$DATABASE_URL" --run external-1a2b3c4d --drop-tables'],
  list: ['list --topology examples/etcd/topology.yaml', 'list topologies', 'list faults partition'],
  init: ['init', 'init --url http://app:8080/items', 'init --from deploy/compose.yaml'],
  validate: ['validate gamedays', 'validate region-loss --topology topology.yaml --json'],
  report: [
    'report --verbose',
    'report latest --recompute',
    'report --compare',
    'report --compare region-loss region-partition',
  ],
  compare: ['compare timeouts.yaml --runs 5', 'compare stacks examples/etcd/topology.yaml examples/patroni/async.yaml'],
  up: ['up --topology examples/etcd/topology.yaml', 'up --set topology.links=80ms --recreate'],
  logs: ['logs wan --follow'],
  connect: ['connect db1', 'connect db1:5432', 'connect db1 -- df -h'],
  fault: [
    'fault inject partition region of primary --for 1m30s',
    'fault shift-traffic us-east-1 10%',
    'fault drain us-east-1',
    'fault heal',
  ],
  fuzz: ['fuzz --runs 5 --seed 42', 'fuzz --soak 1h --mtbf 5m --slo 99.9%'],
  test: ['test unit'],
}
