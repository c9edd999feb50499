// A gate learns its region's size from the CPU quota that the provisioner sets through Docker.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Rig } from '../rigs/rig.ts'

const script = `
const { limitStandbyWrites } = await import('/firedrill/services/gate/standby-capacity.ts')
console.log(Array.from({ length: 10 }, limitStandbyWrites(0.01)).filter((reason) => reason === null).length)`

test('a standby rejects writes above its capacity until it is scaled up', async () => {
  await using rig = await Rig.open('standby')
  const gate = await rig.container('services').withEntrypoint(['sleep']).withCommand(['infinity']).run()
  const acceptedWith = async (quotaUs: number): Promise<string> => {
    await gate.limitCpu(quotaUs)
    return (await gate.exec(['node', '--input-type=module', '--eval', script])).output.trim()
  }
  assert.deepEqual([await acceptedWith(50_000), await acceptedWith(-1)], ['1', '10'])
})
