import assert from 'node:assert/strict'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { test } from 'node:test'
import { firedrillWith } from '../rigs/firedrill.ts'
import { listArchives, raiseVersion, unpack, upgradeAdvice } from './frozen.ts'

for (const archive of listArchives('real-environment-unhealed'))
  test(`the unhealed fault of ${archive} is found in its ledger, and that of a newer release is kept`, async () => {
    using frozen = unpack(archive)
    const [file] = frozen.find('state/firedrill/faults/*.json') as [string]
    const variables = { XDG_STATE_HOME: join(frozen.path, 'state') }
    const markHealed = () => firedrillWith(variables, 'fault', 'heal', basename(file, '.json'), '--mark-healed')
    const entry = readFileSync(file)
    raiseVersion(file)
    const refused = await markHealed()
    assert.match(refused.stderr.replaceAll(/\s+/g, ' '), upgradeAdvice)
    assert.deepEqual([refused.exitCode, existsSync(file)], [3, true])

    writeFileSync(file, entry)
    const { stdout, stderr } = await markHealed()
    assert.match(stdout, /marked as healed: command fault outage/, stderr)
    assert.ok(!existsSync(file))
  })
