// Suggests the right word for a misspelling, and for a term that other tools use.
import { didYouMean } from '#util/did-you-mean.ts'

/**
 * Maps each firedrill term to its synonyms. If a synonym is listed under several terms, the first term that is valid at
 * that place in the file is suggested.
 */
const synonyms: Readonly<Record<string, string>> = {
  // Fault kinds.
  'link-degrade':
    'latency delay slow jitter loss packet-loss bandwidth throttle netem network-delay network-latency network-loss',
  partition: 'network-partition netsplit split split-brain isolate blackhole disconnect cut drop block',
  'container-kill': 'kill stop down restart reboot terminate container-stop pod-kill pod-delete',
  'container-pause': 'pause freeze hang suspend sigstop',
  'process-crash': 'crash sigkill process-kill',
  'power-loss': 'outage blackout shutdown power-off poweroff region-loss region-down region-outage',
  'cpu-starvation': 'cpu stress cpu-stress cpu-hog cpu-limit',
  'memory-limit': 'memory oom memory-stress memory-hog',
  'disk-full': 'disk disk-fill fill-disk enospc',
  'disk-stall': 'disk-hang io-delay io-latency',
  'disk-error': 'io-error eio',
  'clock-skew': 'clock time clock-drift time-skew time-travel',
  'dns-fail': 'dns dns-error dns-outage',
  'late-dependency': 'startup',
  'rolling-restart': 'rollout deploy rolling-update sigterm',
  'database-failover': 'failover db-failover refuse refused connection-refused',
  // The keys of a step.
  hold: 'sleep wait pause delay duration',
  'wait-for': 'await wait-until',
  fault: 'inject chaos attack toxic nemesis kill stop crash partition latency',
  heal: 'recover restore repair fix undo revert',
  exec: 'run shell sh script cmd command',
  http: 'curl request get post url',
  manual: 'ask prompt confirm approve',
  notes: 'comment description name',
  // The options of a fault.
  kind: 'type',
  target: 'service container on',
  for: 'duration',
  delay: 'latency',
  // Objectives.
  rto: 'downtime max-downtime outage recovery recovery-time mttr failover-time',
  rpo: 'loss data-loss max-loss max-data-loss',
  'app-recovery': 'recover-within reconnect',
  'success-rate': 'success availability uptime error-rate errors',
  p99: 'latency p95 response-time',
  // Blocks.
  method: 'steps actions',
  rollback: 'cleanup teardown finally',
  objectives: 'slo slos sla thresholds limits goals',
  drills: 'runbooks scenarios tests',
  cases: 'modes mode',
}

/** Returns ` (did you mean "x"?)` with one of the candidates, or '' if none fits. */
export function suggestWord(word: string, candidates: readonly string[]): string {
  const typed = word.replaceAll(/_|(?<=[a-z])(?=[A-Z])/g, '-').toLowerCase()
  const [meant] =
    Object.entries(synonyms).find(([ours, others]) => candidates.includes(ours) && others.split(' ').includes(typed)) ??
    []
  return meant === undefined ? didYouMean(word, candidates) : ` (did you mean "${meant}"?)`
}
