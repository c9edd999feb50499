// pgBackRest, on a repository in the object store of one region (https://pgbackrest.org/configuration.html).
import { execFile } from 'node:child_process'
import { createHmac } from 'node:crypto'
import { backupBucket, repositoryOf } from '#protocol/backups.ts'
import { ports } from '#protocol/sites.ts'
import type { Secrets } from './config.ts'

export const storeRegion = 'us-east-1'

/** The key of every object store of a world. */
export function storeCredentials({ control }: Pick<Secrets, 'control'>): {
  readonly accessKeyId: string
  readonly secretAccessKey: string
} {
  return { accessKeyId: 'firedrill', secretAccessKey: createHmac('sha256', control).update('objects').digest('hex') }
}

export interface Repository {
  /** `objects.a` */
  readonly host: string
  readonly certificateFile: string
  readonly secrets: Pick<Secrets, 'control'>
  readonly dataSet: string
  readonly epoch: number
}

/** Options by pgBackRest's names. */
export type PgbackrestOptions = Readonly<Record<string, string>>

export function repositoryOptions({ host, certificateFile, secrets, dataSet, epoch }: Repository): PgbackrestOptions {
  const { accessKeyId, secretAccessKey } = storeCredentials(secrets)
  return {
    'repo1-type': 's3',
    'repo1-path': `/${repositoryOf(dataSet, epoch)}`,
    'repo1-s3-bucket': backupBucket,
    'repo1-s3-endpoint': host,
    'repo1-s3-region': storeRegion,
    'repo1-s3-uri-style': 'path',
    'repo1-s3-key': accessKeyId,
    'repo1-s3-key-secret': secretAccessKey,
    'repo1-storage-port': String(ports.objects),
    'repo1-storage-ca-file': certificateFile,
    'compress-type': 'zst',
    'compress-level': '1',
    'io-timeout': '10',
    'lock-path': '/tmp/pgbackrest',
    'log-level-file': 'off',
    'log-level-console': 'warn',
    'log-timestamp': 'n',
  }
}

/** It ended with an error. */
export class PgbackrestFailed extends Error {
  override readonly name = 'PgbackrestFailed'
  /** Null: it was killed. */
  readonly exitCode: number | null

  constructor(words: string, exitCode: number | null) {
    super(words)
    this.exitCode = exitCode
  }
}

/**
 * Runs one command. Options go by the environment, where no other user sees the key.
 * @param how `isUrgent`: somebody waits for it; else it yields the processors to the service
 * @returns what it has printed
 * @throws PgbackrestFailed with its own words; the reason of `signal`
 */
export function pgbackrest(
  argv: readonly string[],
  options: PgbackrestOptions,
  how: { readonly uid?: number; readonly gid?: number; readonly signal?: AbortSignal; readonly isUrgent?: true } = {},
): Promise<string> {
  const { isUrgent, ...spawning } = how
  const variables = Object.entries(options).map(([name, value]) => [
    `PGBACKREST_${name.toUpperCase().replaceAll('-', '_')}`,
    value,
  ])
  const env = { LC_ALL: 'C', PATH: '/usr/bin:/bin', ...Object.fromEntries(variables) } as Record<string, string>
  const command = ['-n', isUrgent === true ? '5' : '15', 'pgbackrest', '--no-config', ...argv]
  return new Promise((resolve, reject) => {
    execFile('nice', command, { ...spawning, env, cwd: '/', maxBuffer: 2 ** 26 }, (error, stdout, stderr) => {
      if (error === null) return resolve(stdout)
      if (how.signal?.aborted === true) return reject(how.signal.reason as Error)
      const said = /ERROR: +(?:\[\d+\]: )?(.*)/.exec(`${stderr}\n${stdout}`)?.[1] ?? error.message
      reject(new PgbackrestFailed(`pgbackrest ${argv[0]}: ${said}`, typeof error.code === 'number' ? error.code : null))
    })
  })
}
