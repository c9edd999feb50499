// The key `second-region` of a topology file.
import { z } from 'zod'
import { regionPatterns } from '../topology.ts'
import { durationWithin } from '#schema/values.ts'

const copiedPathMessage = 'expected a service and an absolute path, such as app:/data/uploads'
const copiedPath = z
  .string(copiedPathMessage)
  .regex(/^[\w.-]+:(\/(?!\.\.?(\/|$))[^/\n*?[]+)+\/?$/, copiedPathMessage)
  .transform((text) => {
    const [service = '', path = ''] = text.split(/:(.*)/s)
    return { service, path: path.replace(/\/$/, '') }
  })

const backupsMessage = 'expected an absolute path in the containers, such as /backups'

export const secondRegionSettings = z
  .strictObject({
    pattern: z
      .enum(regionPatterns)
      .default('pilot-light')
      .describe(
        'The standby is restored from a backup (`backup`), runs the replicas (`pilot-light`), runs everything (`active-passive`), or also serves users and writes to the first region (`one-writer`).',
      ),
    replicate: z
      .array(z.string())
      .default([])
      .describe('The dependencies that get a replica besides the required SQL databases, such as a Redis queue.'),
    copy: z
      .array(copiedPath)
      .default([])
      .describe(
        'The folders and files of which the standby periodically gets a consistent snapshot, each as `SERVICE:PATH`.',
      ),
    interval: durationWithin(z.number().min(1000, 'expected at least 1s'))
      .prefault('10s')
      .describe('The time between two copies or backups, from `1s` to `5m`.'),
    backups: z
      .string(backupsMessage)
      .regex(/^(\/(?!\.\.?(\/|$))[^/\n:]+)+\/?$/, backupsMessage)
      .transform((path) => path.replace(/\/$/, ''))
      .optional()
      .describe(
        'With `backup`, the folder that survives the loss. Every service of both regions gets it at this path.',
      ),
    'from-backup': z
      .string()
      .min(1)
      .optional()
      .describe('A folder with a real backup, from which each drill starts. `run --from-backup` sets this.'),
    account: z
      .strictObject({
        login: z.unknown().optional().describe('The same form as `workload.login`.'),
        headers: z.unknown().optional().describe('The same form as `workload.headers`.'),
      })
      .optional()
      .describe(
        "The `login` and the `headers` that replace the workload's on a real backup. With `{}`, the workload works there as it is.",
      ),
    'keep-text': z
      .boolean()
      .default(false)
      .describe(
        "Whether the folder of a drill on a real backup may have the app's log lines, page text and file names.",
      ),
    'first-region-only': z
      .array(z.string())
      .default([])
      .describe('The services that the second region lacks. It uses those of the first.'),
    delay: z
      .string('expected a duration such as 35ms')
      .optional()
      .describe('The one-way delay between the regions, such as `35ms`.'),
    active: z
      .boolean()
      .default(false)
      .describe('Whether the world has the second region. A runbook that needs it, such as `region-loss`, sets this.'),
  })
  .prefault({})
  .describe('The second region that firedrill generates for an app, in drills such as `region-loss`.')

declare module '#compose/load/topology-schema.ts' {
  interface AddedSettings {
    'second-region': z.infer<typeof secondRegionSettings>
  }
}
