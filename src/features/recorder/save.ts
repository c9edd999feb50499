// Writes a derived workload into the user's project: the requests into the topology, and the passwords into `.env`.
import { createHash } from 'node:crypto'
import { existsSync, lstatSync } from 'node:fs'
import { appendFile, readlink, realpath, writeFile } from 'node:fs/promises'
import { basename, dirname, isAbsolute, join } from 'node:path'
import { parseEnv } from 'node:util'
import { Document, isMap, isNode, isScalar, parseDocument, visit } from 'yaml'
import { formatCount, formatList } from '#schema/values.ts'
import { runProcess } from '#util/child-process.ts'
import { EditNeeded } from '#util/errors.ts'
import { displayPath, tryReadFile } from '#util/files.ts'
import { mapStrings, stringsIn } from '#util/json-strings.ts'
import { isDistinctive } from '#util/secrets.ts'
import type { Definition } from '#compose/load/definition.ts'
import { methodKeys } from '#compose/load/http-workload.ts'
import { addToTopology, checkComment, foundComment } from '#compose/search/edit-topology.ts'
import type { Derived } from './derive.ts'
import { cookiesSentBy, cookiesSetBy, type Recording } from './exchange.ts'
import { Inputs } from './inputs.ts'
import { looksRandom } from './values.ts'

const maxFlowLength = 80
const recordedComment =
  '# "firedrill record" wrote this workload. After an edit, test it with "firedrill validate --workload".'
const setupComment = '# "firedrill record" wrote these steps. Each drill lists the "gaps" under "Not tested".'
/** The comments that firedrill writes above a workload, and inside it. */
const ownHeadings = new Set([recordedComment, foundComment, ...checkComment.split('\n')])
const ownRemark = /^ (This request )?reaches /

/** The file name of an upload. It depends on the contents, so that it replaces no other file. */
export function uploadNameOf(content: Buffer, extension: string): string {
  const hash = createHash('sha256').update(content).digest('hex').slice(0, 6)
  return `firedrill-upload-${hash}${/^\.\w{1,8}$/.test(extension) ? extension : ''}`
}

/** The file name of a visit's setup. It depends on the visit, so that the steps of an earlier one are kept. */
export function setupNameOf({ exchanges }: Recording): string {
  const visit = JSON.stringify(
    exchanges.map(({ path, response }) => [path, response.headers.date, response.body.length]),
  )
  return `firedrill-setup-${createHash('sha256').update(visit).digest('hex').slice(0, 6)}.yaml`
}

/** Puts each short mapping or list on one line, and notes what each named request is for. */
function formatKey(contents: object, reached: Derived['reached']): string {
  const document = new Document(contents, { aliasDuplicateObjects: false })
  visit(document, {
    Collection(_key, node, ancestors) {
      // Use the one-line style only inside a request, and never for the request itself.
      const isInsideRequest = ancestors.some(
        (parent) => isMap(parent) && methodKeys.some((method) => parent.has(method)),
      )
      const json = JSON.stringify(node)
      if (isInsideRequest && json.length <= maxFlowLength && !json.includes(String.raw`\n`)) node.flow = true
    },
  })
  const requests = document.getIn(['workload', 'requests'])
  for (const { key } of isMap(requests) ? requests.items : [])
    if (isScalar(key)) key.commentBefore = ` This request reaches ${reached[String(key.value)]!.join(', ')}.`
  return document.toString({ singleQuote: true, lineWidth: 0 }).trimEnd()
}

/** Removes the workload from a topology. If the user has put comments in it, it becomes a comment instead. */
export function withoutWorkload(text: string): string {
  const { contents } = parseDocument(text)
  const pair =
    isMap(contents) && !contents.flow
      ? contents.items.find(({ key }) => isScalar(key) && key.value === 'workload')
      : undefined
  if (pair === undefined) return text
  const lineAt = (offset: number): number => text.slice(0, offset).trimEnd().split('\n').length - 1
  const first = lineAt(pair.key.range[1])
  const end = lineAt((pair.value ?? pair.key).range[1]) + 1
  const lines = text.split('\n')
  const old = lines.slice(first, end)
  const remarks: string[] = []
  const parsed = parseDocument(old.join('\n'))
  visit(parsed, (_key, node) => {
    if (isNode(node)) remarks.push(...[node.comment ?? [], node.commentBefore ?? []].flat())
  })
  const hasComments = remarks.flatMap((remark) => remark.split('\n')).some((remark) => !ownRemark.test(remark))
  const before = lines.slice(0, first).filter((line) => !ownHeadings.has(line.trimEnd()))
  if (!hasComments && before.at(-1)?.trim() === '') before.pop()
  return [...before, ...(hasComments ? old.map((line) => `# ${line}`) : []), ...lines.slice(end)].join('\n')
}

/**
 * Verifies that the workload contains no secret, because an app may put a token in an unexpected place. @throws
 * EditNeeded
 */
export function requireNoSecrets({ setup, workload, secrets }: Derived['draft'], recording: Recording): void {
  const cookies = recording.exchanges.flatMap((exchange) => [...cookiesSentBy(exchange), ...cookiesSetBy(exchange)])
  const passwords = [...secrets, ...Inputs.of(recording).passwords]
  const known = [...passwords.filter(isDistinctive), ...cookies.map(({ value }) => value).filter(looksRandom)]
  const leak = stringsIn({ setup, ...workload }).find(({ text, path }) =>
    known.some((secret) =>
      [text, ...path].some(
        (part) => String(part).includes(secret) || String(part).includes(encodeURIComponent(secret)),
      ),
    ),
  )
  if (leak !== undefined)
    throw new EditNeeded(
      `the ${leak.path[0]} works, but has a password or a token that cannot be replaced, so nothing was saved. Write it by hand; see docs/reference/drivers.md.`,
    )
}

/** Formats a line of `.env`. Compose reads the file too, and expands variables unless a value has single quotes. */
function formatVariable(name: string, value: string): string | undefined {
  const line = /^[\w.@+-]+$/.test(value) ? `${name}=${value}` : `${name}='${value}'`
  return parseEnv(line)[name] === value && !/['\n]|\\$/.test(value) ? line : undefined
}

/** The file that a write to `path` would change or create. @throws Error if its folder is missing, or the links form a loop */
async function resolveTarget(path: string): Promise<string> {
  try {
    return await realpath(path)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    const folder = await realpath(dirname(path))
    const isLink = lstatSync(path, { throwIfNoEntry: false }) !== undefined
    if (!isLink) return join(folder, basename(path))
    const target = await readlink(path)
    // `join` would remove a `..` that follows a linked folder.
    return resolveTarget(isAbsolute(target) ? target : `${folder}/${target}`)
  }
}

const isInRepository = (folder: string): boolean =>
  existsSync(join(folder, '.git')) || (folder !== dirname(folder) && isInRepository(dirname(folder)))

/**
 * Lists a file in `.gitignore` if Git would add it.
 * @param file a path without links
 * @returns the reason why the file must not get a secret, or null
 */
async function keepOutOfGit(file: string, say: (text: string) => void): Promise<string | null> {
  const name = displayPath(file)
  const facts = lstatSync(file, { throwIfNoEntry: false })
  if (facts?.isFile() === false) return `${name} is not a regular file`
  if (facts !== undefined && facts.nlink > 1) return `${name} has a hard link, which Git may track`
  if (!isInRepository(dirname(file))) return null
  const git = async (...words: string[]): Promise<number> =>
    (await runProcess(['git', ...words, '--', basename(file)], { cwd: dirname(file) })).exitCode
  const notTracked = 1
  const listing = await git('ls-files', '--error-unmatch')
  if (listing === 0) return `Git tracks ${name}`
  if (listing !== notTracked) return `Git cannot tell whether it tracks ${name}`
  const isIgnored = async (): Promise<boolean> => (await git('check-ignore', '--quiet')) === 0
  if (await isIgnored()) return null
  const ignoreFile = join(dirname(file), '.gitignore')
  await appendLines(ignoreFile, [`/${basename(file)}`], 0o666)
  say(`${displayPath(ignoreFile)} now lists ${basename(file)}.`)
  return (await isIgnored()) ? null : `Git does not ignore ${name}`
}

async function appendLines(file: string, lines: readonly string[], mode: number): Promise<void> {
  const separator = /(^|\n)$/.test(tryReadFile(file) ?? '') ? '' : '\n'
  await appendFile(file, `${separator}${lines.join('\n')}\n`, { mode })
}

/** Returns whether all of them were saved. */
async function saveVariables(
  folder: string,
  variables: Derived['draft']['variables'],
  say: (text: string) => void,
): Promise<boolean> {
  const link = join(folder, '.env')
  const refuse = (names: readonly string[], reason: string): false => {
    say(`Export ${formatList(names)} with what you typed. It was not saved, because ${reason}.`)
    return false
  }
  const lineOf = (name: string): string | undefined => formatVariable(name, variables[name]!)
  const { names = [], unquotable = [] } = Object.groupBy(Object.keys(variables), (name) =>
    lineOf(name) === undefined ? 'unquotable' : 'names',
  )
  const isComplete = unquotable.length === 0 || refuse(unquotable, `${displayPath(link)} cannot quote it`)
  if (names.length === 0) return isComplete
  const file = await resolveTarget(link).catch(() => null)
  if (file === null) return refuse(names, `the link ${displayPath(link)} is broken`)
  const obstacle = await keepOutOfGit(file, say)
  if (obstacle !== null) return refuse(names, obstacle)
  await appendLines(
    file,
    names.flatMap((name) => lineOf(name) ?? []),
    0o600,
  )
  say(`${displayPath(file)} now has ${formatList(names)}. Do not commit that file; in CI, set the variable instead.`)
  return isComplete
}

/**
 * Saves the workload in place of any existing one, and adds a file with its steps to the setup.
 * @param uploads the contents of each file, by the temporary path that the draft uses
 * @returns the YAML, a sentence about each other file that was changed, and whether `.env` has all new variables
 * @throws EditNeeded if the topology cannot be edited
 */
export async function saveWorkload(
  { file, settings }: Definition,
  { draft, reached, proof }: Derived,
  uploads: ReadonlyMap<string, Buffer>,
  setupName: string,
): Promise<{ readonly yaml: string; readonly notes: readonly string[]; readonly hasVariables: boolean }> {
  const notes: string[] = []
  const used = new Set(stringsIn([draft.setup, draft.workload]).map(({ text }) => text))
  for (const [path, content] of uploads) {
    if (!used.has(path)) continue
    const copy = join(dirname(file.path), basename(path))
    await writeFile(copy, content)
    notes.push(`${displayPath(copy)} is the file that you uploaded. Commit it with the topology.`)
  }
  const hasVariables = await saveVariables(dirname(settings.compose[0]!), draft.variables, (text) => notes.push(text))
  const [setup, workload] = mapStrings([draft.setup, draft.workload] as const, (text) =>
    uploads.has(text) ? `./${basename(text)}` : text,
  )
  const gaps = proof?.gaps ?? []
  const steps: string[] = []
  if (setup.length > 0 || gaps.length > 0) {
    const path = join(dirname(file.path), setupName)
    const contents = gaps.length > 0 ? { gaps, setup } : { setup }
    await writeFile(path, `${setupComment}\n${formatKey(contents, reached)}\n`)
    steps.push(formatKey({ setup: [{ include: setupName }] }, reached))
    const subject =
      setup.length === 0 ? 'those gaps' : `the ${formatCount(setup.length, 'request')} of your other changes`
    notes.push(`${displayPath(path)} has ${subject}. Commit it with the topology.`)
  }
  const requests = formatKey({ workload }, reached)
  await addToTopology(file, [...steps.map((yaml) => `\n${yaml}`), `\n${recordedComment}\n${requests}`], withoutWorkload)
  return { yaml: [...steps, requests].join('\n'), notes, hasVariables }
}
