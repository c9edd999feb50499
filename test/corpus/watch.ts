// Watches a failover of two real Postgres servers. Usage: node test/corpus/watch.ts SCENARIO RESULTS_FOLDER
import { cpSync, readFileSync, realpathSync } from 'node:fs'
import { join } from 'node:path'
import { pause } from '#util/wait.ts'
import { addresses, startNamedPair } from '../rigs/named-pair.ts'

const [scenario, out] = process.argv.slice(2) as [string, string]
await using pair = await startNamedPair()
using watch = pair.watch('--rto', '30s')

async function freezeLoadClient(): Promise<void> {
  const { pid } = watch.child
  const agent = Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'))
  process.kill(agent, 'SIGSTOP')
  await pause(300)
  process.kill(agent, 'SIGCONT')
}

await watch.untilAcked(100)
if (scenario === 'moved-name') await pair.run('pg_ctl -D standby promote')
else await pair.run('pg_ctl -D primary stop; pg_ctl -D standby promote')
await pause(2000)
if (scenario === 'late-operations') await freezeLoadClient()
await pause(1000)
pair.resolveTo(addresses.standby)
await watch.untilAcked(100)
if (scenario === 'late-operations') await freezeLoadClient()
await watch.untilAcked(60)
watch.child.kill('SIGINT')
process.exitCode = await watch.exitCode
console.log(watch.output())
cpSync(realpathSync(watch.folder), join(out, 'latest'), { recursive: true })
