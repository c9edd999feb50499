import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compareFolders, findNamesake, namesIn } from './folders.ts'
import { digestOf, type ListedFile, type Listing, parseListing } from './list-files.ts'
import { digestUploads } from './written-files.ts'

/** Each entry is a path, optionally followed by its contents and by the kind of its database. */
function listing(entries: readonly string[], more: Partial<Listing> = {}): Listing {
  const files = entries.map((entry, index) => {
    const [path = '', digest = '', database] = entry.split(' ')
    return [path, { digest, bytes: 1, modifiedMs: 50 + index, database } as ListedFile] as const
  })
  return {
    files: new Map(files),
    createdMs: 0,
    listedMs: 100,
    mounts: [],
    imagePaths: [],
    emptyFolders: [],
    cutoffsMs: new Map(),
    ...more,
  }
}

const compare = (before: Listing, after: Listing, declared: readonly string[] = before.mounts) =>
  compareFolders({ before, after, copiedWithinMs: 10, redact: String }, declared)
const summarize = (...args: Parameters<typeof compare>): string[] =>
  compare(...args).map(({ path, files }) => `${path} ${files!.missing + files!.different}/${files!.total}`)

test('each volume is one part, whatever its files are called, and even if it is empty', () => {
  const before = listing(['/data/logs/a.log', '/data/cache/b', '/data/key 1', '/var/log/c.log'], {
    mounts: ['/data', '/media', '/var/log'],
  })
  assert.deepEqual(summarize(before, listing(['/data/key 2'])), ['/data 3/3', '/media 0/0', '/var/log 1/1'])
})

test('outside the volumes, a part is the widest folder without code, or a single file among the code', () => {
  const before = listing(
    ['/srv/keys.php 1', '/srv/uploads/2027/01/a.txt', '/srv/data/git/HEAD', '/tmp/mail/a', '/etc/hosts 1'],
    {
      imagePaths: ['/srv/index.php', '/srv/uploads/sample.png'],
    },
  )
  assert.deepEqual(summarize(before, listing(['/srv/keys.php 2', '/etc/hosts 2'])), [
    '/srv/data 1/1',
    '/srv/keys.php 1/1',
    '/srv/uploads 1/1',
    '/tmp/mail 1/1',
  ])
})

test('a path that the topology names is a part of its own, and the rest of its volume is another', () => {
  const before = listing(['/data/git/a 1', '/data/git/b 1', '/data/avatars/c'], { mounts: ['/data'] })
  const after = listing(['/data/git/a 1', '/data/git/b 2'])
  assert.deepEqual(summarize(before, after, ['/data', '/data/git']), ['/data 1/1', '/data/git 1/2'])
})

test('a file has arrived only if it has kept its time, because both sides may generate the same placeholder', () => {
  const before = listing(['/data/a', '/data/b'], { mounts: ['/data'] })
  assert.equal(compare(before, listing(['/data/a', '/other', '/data/b']))[0]!.files!.arrived, 1)
})

test('a file is not missing if the successor has too many newer ones to list it', () => {
  const before = listing(['/data/old', '/data/files/a', '/data/files/b'], { mounts: ['/data'] })
  const [folder] = compare(before, listing([], { cutoffsMs: new Map([['/data', 50]]) }))
  assert.partialDeepStrictEqual(folder, {
    files: { total: 2, missing: 2, isPartial: true },
    examples: { missing: '/data/files' },
  })
})

test('a page names a missing file by any part of its path, without the extension', () => {
  const [folder] = compare(listing(['/data/ann/demo.git/HEAD'], { mounts: ['/data'] }), listing([]))
  assert.equal(folder!.missingNames.isDisjointFrom(namesIn('/explore/Demo?tab=code')), false)
  assert.equal(folder!.missingNames.isDisjointFrom(namesIn('/data/other')), true)
})

const photo = Buffer.from('A photo')
const multipart = { title: 'Cake', picture: { filename: 'cake.png', file: photo.toString('base64') } }
const sent = { keys: /key\d/gi, uploads: digestUploads([{ method: 'POST', url: '/', headers: {}, multipart }]) }

/** Lists the folders that a successor without files lacks, each with its number of files that hold sent data. */
function countWritten(files: Readonly<Record<string, Partial<ListedFile>>>): string[] {
  const entries = Object.entries(files).map(([path, file]) => [path, { bytes: 1, modifiedMs: 0, ...file }] as const)
  const before = listing([], { files: new Map(entries), listedMs: 10_000 })
  const folders = compareFolders({ before, after: listing([]), copiedWithinMs: 0, sent, redact: String }, [])
  return folders.map((folder) => `${folder.path} ${folder.files!.written}`)
}

test('a file holds sent data if it has a key in its path or its contents, or equals an upload', () => {
  const files = {
    '/opt/archive/key1/note': {},
    '/opt/mail/a': { keys: 1 },
    '/opt/uploads/a': { digest: digestOf(photo) },
    '/opt/sessions/a': { digest: digestOf(Buffer.from('Cake')) },
  }
  assert.deepEqual(countWritten(files), ['/opt/archive 1', '/opt/mail 1', '/opt/sessions 0', '/opt/uploads 1'])
})

test('the buffer of a current request holds no sent data, unlike a file that collects keys', () => {
  const files = { '/tmp/buffer': { keys: 1, modifiedMs: 9900 }, '/tmp/orders': { keys: 2, modifiedMs: 9900 } }
  assert.deepEqual(countWritten(files), ['/tmp/buffer 0', '/tmp/orders 1'])
})

test('files with sent data whose names change are one part, even in a shared folder', () => {
  const leftovers = Object.fromEntries(['a', 'b', 'c', 'd'].map((name) => [`/tmp/upload-${name}`, { keys: 1 }]))
  assert.deepEqual(countWritten({ ...leftovers, '/tmp/pid': {} }), ['/tmp 4', '/tmp/pid 0'])
  assert.deepEqual(countWritten({ '/tmp/2027-01.log': { keys: 9 }, '/tmp/notes/a': { keys: 1 } }), [
    '/tmp 1',
    '/tmp/notes 1',
  ])
})

test("a volume's namesake is outside all volumes, and contains none", () => {
  const volumes = ['/uploads', '/data', '/var/uploads/inner']
  const folders = ['/uploads', '/data/uploads', '/var/uploads', '/srv/other']
  assert.equal(findNamesake('/uploads', folders, volumes), undefined)
  assert.equal(findNamesake('/uploads', [...folders, '/srv/uploads'], volumes), '/srv/uploads')
})

test('a listing has paths with spaces, and files that are too large for a digest', () => {
  const lines = [
    'now 9.5',
    'image ./bin',
    'file 1.5 12 ./a/1 2.txt',
    'file 2 5000000 ./big',
    'cutoff 1.5 ./a',
    'digest 0123 ./a/1 2.txt',
    'keys 2 ./a/1 2.txt',
    'sqlite ./big',
    'open ./big',
  ]
  const { files, imagePaths, listedMs, cutoffsMs } = parseListing(lines.join('\n'))
  assert.deepEqual([listedMs, imagePaths, [...cutoffsMs]], [9500, ['/bin'], [['/a', 1500]]])
  assert.deepEqual(Object.fromEntries(files), {
    '/a/1 2.txt': { modifiedMs: 1500, bytes: 12, digest: '0123', keys: 2 },
    '/big': { modifiedMs: 2000, bytes: 5_000_000, isSqlite: true },
  })
})
