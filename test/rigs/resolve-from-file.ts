// Preloaded into a process, so that the name `db.test` has the addresses that a file lists. A test needs no root for that.
import dns, { type LookupAddress } from 'node:dns'
import { readFileSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { promisify } from 'node:util'

type Callback = (error: null, address: string | LookupAddress[], family?: number) => void

const file = new URL(import.meta.url).searchParams.get('file')!
const systemLookup = dns.lookup

function lookup(name: string, options: dns.LookupOptions, callback: Callback): void {
  if (name !== 'db.test') return Reflect.apply(systemLookup, dns, [name, options, callback])
  const addresses = readFileSync(file, 'utf8').split(' ')
  const all = addresses.map((address) => ({ address, family: 4 }))
  process.nextTick(() => (options.all ? callback(null, all) : callback(null, addresses[0]!, 4)))
}

Object.assign(dns, { lookup })
Object.assign(dns.promises, { lookup: promisify(lookup) })
syncBuiltinESMExports()
