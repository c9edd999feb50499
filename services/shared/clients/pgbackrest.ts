// pgBackRest, on a repository in the object store of one region (https://pgbackrest.org/configuration.html).
import { execFile } from 'node:child_process'
import { createHmac } from 'node:crypto'
import type { Secrets } from '#util/config.ts'
import { backupBucket, repositoryOf } from '../reference/backups.ts'
import { servicePorts } from '../ports.ts'

export const storeRegion = 'us-east-1'

/** Derives the S3 credentials that all object stores of a world share. */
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

/** Keyed by pgBackRest option name. */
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
    'repo1-storage-port': String(servicePorts.objects),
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

export class PgbackrestFailed extends Error {
  override readonly name = 'PgbackrestFailed'
  /** Null if the process was killed by a signal. */
  readonly exitCode: number | null

  constructor(message: string, exitCode: number | null) {
    super(message)
    this.exitCode = exitCode
  }
}

/**
 * Runs a pgBackRest command. Options are passed in the environment to keep the secret key out of the process list.
 * @param execOptions `isUrgent` raises the CPU priority, which is otherwise low to protect the service
 * @returns the standard output
 * @throws PgbackrestFailed, or the abort reason of `signal`
 */
export function pgbackrest(
  argv: readonly string[],
  options: PgbackrestOptions,
  execOptions: {
    readonly uid?: number
    readonly gid?: number
    readonly signal?: AbortSignal
    readonly isUrgent?: true
    readonly env?: Readonly<Record<string, string>>
    readonly input?: Uint8Array
  } = {},
): Promise<string> {
  const { isUrgent, input, ...spawning } = execOptions
  const variables = Object.entries(options).map(([name, value]) => [
    `PGBACKREST_${name.toUpperCase().replaceAll('-', '_')}`,
    value,
  ])
  const env = { LC_ALL: 'C', PATH: '/usr/bin:/bin', ...execOptions.env, ...Object.fromEntries(variables) } as Record<
    string,
    string
  >
  const command = ['-n', isUrgent === true ? '5' : '15', 'pgbackrest', '--no-config', ...argv]
  return new Promise((resolve, reject) => {
    const { stdin } = execFile(
      'nice',
      command,
      { ...spawning, env, cwd: '/', maxBuffer: 2 ** 26 },
      (error, stdout, stderr) => {
        if (error === null) return resolve(stdout)
        if (execOptions.signal?.aborted === true) return reject(execOptions.signal.reason as Error)
        const message = /ERROR: +(?:\[\d+\]: )?(.*)/.exec(`${stderr}\n${stdout}`)?.[1] ?? error.message
        reject(
          new PgbackrestFailed(`pgbackrest ${argv[0]}: ${message}`, typeof error.code === 'number' ? error.code : null),
        )
      },
    )
    // If the command exits without reading its input, the callback reports the cause.
    stdin?.on('error', () => {}).end(input)
  })
}
