// Finds the services that keep exiting. A restart policy makes such a container look alive from time to time.
import { gapsOf, minSilenceMs, type Observation, type Symptom } from './symptom.ts'

export function findCrashLoops({ services, observed, disturbed, dueMs }: Observation): readonly Symptom[] {
  return services.flatMap(({ name, sinceMs, exits, isLost }) => {
    const timesMs = exits?.timesMs.filter((atMs) => atMs <= observed.toMs) ?? []
    // A program that does one batch of work in each run exits all the time.
    if (exits === undefined || isLost || timesMs.length < 2 || timesMs[0]! < disturbed.fromMs) return []
    // The longer gaps include Docker's growing delay.
    const runMs = Math.min(...gapsOf(timesMs))
    const lastMs = timesMs.at(-1)!
    const upMs = exits.restartedMs === null ? 0 : observed.toMs - exits.restartedMs
    if (upMs > Math.max(minSilenceMs, 1.5 * runMs)) return []
    return {
      service: name,
      isLasting: (exits.restartedMs === null ? observed.toMs : lastMs) > dueMs,
      isNew: sinceMs !== null && disturbed.fromMs - sinceMs >= 2 * runMs,
    }
  })
}
