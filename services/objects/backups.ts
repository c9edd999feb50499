// Lists and verifies the backups in this store with pgBackRest.
import { z } from 'zod'
import { type Backup, type BackupsReply, repositoryOf, type VerifyReply } from '#protocol/reference/backups.ts'
import { history } from '#protocol/reference/epoch.ts'
import { messageOf } from '#runtime/message-of.ts'
import { pgbackrest, type PgbackrestOptions } from '#runtime/pgbackrest.ts'

/** Only the latest epochs are listed. Older ones are never restored, and each costs a pgBackRest process. */
const maxEpochs = 3

/** Output of `pgbackrest info --output=json`. */
const info = z.array(
  z.object({
    status: z.object({ code: z.number(), message: z.string() }),
    repo: z.array(z.object({ status: z.object({ message: z.string() }) })),
    db: z.array(z.object({ 'system-id': z.number() })),
    backup: z.array(
      z.object({
        label: z.string(),
        type: z.enum(['full', 'diff', 'incr']),
        timestamp: z.object({ stop: z.number() }),
        archive: z.object({ start: z.string(), stop: z.string() }),
        info: z.object({ size: z.number(), repository: z.object({ delta: z.number() }) }),
        annotation: z.object({ history: z.string() }),
      }),
    ),
  }),
)
/** pgBackRest status codes: 0 is ok, 2 means that there is no backup yet. */
const readable: ReadonlySet<number> = new Set([0, 2])

/** @throws Error if the repository can't be read */
export function parseInfo(epoch: number, text: string): readonly Backup[] {
  const [stanza] = info.parse(JSON.parse(text))
  if (stanza === undefined) throw new Error('it has no stanza')
  const { status, repo, db, backup } = stanza
  if (!readable.has(status.code)) throw new Error((repo[0]?.status.message ?? status.message).split('\n')[0])
  return backup.toReversed().map(({ label, type, timestamp, archive, info: sizes, annotation }) => ({
    epoch,
    label,
    type,
    endedMs: timestamp.stop * 1000,
    bytes: sizes.size,
    storedBytes: sizes.repository.delta,
    walFrom: archive.start,
    walTo: archive.stop,
    history: history.parse(JSON.parse(annotation.history)),
    system: db.at(-1)?.['system-id'] ?? 0,
  }))
}

/**
 * Parses the output of `pgbackrest verify --verbose --output=text`. A backup is valid only if it is reported as such.
 * @returns a lookup of each backup's defect by label (null if valid), and the problems of the WAL archive
 */
export function parseVerify(text: string): { flawOf(label: string): string | null; readonly troubles: string[] } {
  const lines = text.split('\n').map((line) => line.trim())
  const countsAfter = (index: number): string =>
    (lines[index + 1] ?? '')
      .split(', ')
      .filter((each) => /^[a-z ]+: [1-9]\d*$/.test(each))
      .join(', ')
  const troubles = lines.flatMap((line, index) => {
    const [, checked, valid] = /^archiveId: .*total WAL checked: (\d+), total valid WAL: (\d+)/.exec(line) ?? []
    return checked === valid ? [] : [`${valid} of ${checked} WAL segments are valid (${countsAfter(index)})`]
  })
  const flawOf = (label: string): string | null => {
    const index = lines.findIndex((line) => line.startsWith(`backup: ${label}, `))
    const status = /status: ([^,]+)/.exec(lines[index] ?? '')?.[1] ?? 'not verified'
    return status === 'valid' ? null : (index === -1 ? '' : countsAfter(index)) || status
  }
  return { flawOf, troubles }
}

export class Backups {
  readonly #keys: () => readonly string[]
  readonly #optionsOf: (dataSet: string, epoch: number) => PgbackrestOptions

  /** @param keys returns all keys ever stored, including deleted ones */
  constructor(keys: () => readonly string[], optionsOf: (dataSet: string, epoch: number) => PgbackrestOptions) {
    this.#keys = keys
    this.#optionsOf = optionsOf
  }

  /** Epochs that have a repository, newest first. */
  #epochsOf(dataSet: string): readonly number[] {
    const prefix = repositoryOf(dataSet, 0).slice(0, -1)
    const ofDataSet = this.#keys().filter((key) => key.startsWith(prefix))
    return [...new Set(ofDataSet.map((key) => Number.parseInt(key.slice(prefix.length), 10)))].sort(
      (left, right) => right - left,
    )
  }

  async list(dataSet: string, only?: number): Promise<BackupsReply> {
    const reply: BackupsReply = { backups: [], troubles: [] }
    for (const epoch of this.#epochsOf(dataSet).filter((each) => each === (only ?? each))) {
      if (new Set(reply.backups.map((each) => each.epoch)).size === maxEpochs) break
      try {
        const argv = ['info', `--stanza=${dataSet}`, '--output=json']
        reply.backups.push(...parseInfo(epoch, await pgbackrest(argv, this.#optionsOf(dataSet, epoch))))
      } catch (error) {
        reply.troubles.push(`the repository of epoch ${epoch} can't be read: ${messageOf(error)}`)
      }
    }
    return reply
  }

  async verify(dataSet: string, only?: number): Promise<VerifyReply> {
    const { backups, troubles } = await this.list(dataSet, only)
    const reply: VerifyReply = { backups: [], troubles }
    for (const [epoch, ofEpoch] of Map.groupBy(backups, (each) => each.epoch)) {
      const argv = ['verify', `--stanza=${dataSet}`, '--verbose', '--output=text']
      const found = parseVerify(await pgbackrest(argv, this.#optionsOf(dataSet, epoch)))
      reply.backups.push(...ofEpoch.map((each) => ({ ...each, flaw: found.flawOf(each.label) })))
      reply.troubles.push(...found.troubles.map((each) => `epoch ${epoch}: ${each}`))
    }
    return reply
  }
}
