// Lists the keys of a Redis or Valkey server. A script in the server computes the digest of each.
import { EnvironmentError, messageOf } from '#util/errors.ts'
import { bySection, headingMark, type ListContents, type OnLine } from '../contents.ts'
import { loginOf, passwordVariable, scriptOf } from '../replication.ts'
import { defineClient } from './replication.ts'

/**
 * Returns the next cursor, and then the time of expiry (or -1) and the digest of each key. DUMP suits only the types of
 * modules, because its bytes depend on the order of a hash table. A stream's consumers and delivery times are left out,
 * because a replica's differ.
 */
const scanKeys = `
local function digest(value)
  if type(value) ~= 'table' then return redis.sha1hex(tostring(value)) end
  local parts = {}
  for index, part in ipairs(value) do parts[index] = digest(part) end
  return redis.sha1hex(table.concat(parts))
end
local function unordered(values, width)
  local parts = {}
  for at = 1, #values, width do parts[#parts + 1] = digest({ unpack(values, at, at + width - 1) }) end
  table.sort(parts)
  return table.concat(parts)
end
local function groups(key)
  local parts = {}
  for index, group in ipairs(redis.call('XINFO', 'GROUPS', key)) do
    local pending = redis.call('XPENDING', key, group[2])
    parts[index] = { group[2], group[8], pending[1], pending[2], pending[3] }
  end
  return parts
end
local function read(key, kind)
  if kind == 'string' then return redis.call('GET', key) end
  if kind == 'list' then return redis.call('LRANGE', key, 0, -1) end
  if kind == 'zset' then return redis.call('ZRANGE', key, 0, -1, 'WITHSCORES') end
  if kind == 'set' then return unordered(redis.call('SMEMBERS', key), 1) end
  if kind == 'hash' then return unordered(redis.call('HGETALL', key), 2) end
  if kind == 'stream' then return { redis.call('XRANGE', key, '-', '+'), groups(key) } end
  return redis.call('DUMP', key)
end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local page = redis.call('SCAN', ARGV[1], 'COUNT', 2000)
local lines = { page[1] }
for _, key in ipairs(page[2]) do
  local kind, ttl = redis.call('TYPE', key).ok, redis.call('PTTL', key)
  if kind ~= 'none' and ttl ~= -2 then
    local expiry = ttl < 0 and -1 or now + ttl
    lines[#lines + 1] = string.format('%.0f %s', expiry, digest({ key, kind, ttl < 0, read(key, kind) }))
  end
end
return lines`

/**
 * The client exits with 0 after an error reply, so each reply is checked. Redis 6 and earlier have no functions. `$1` is
 * the mark of a heading, and `$2` the Lua script.
 */
const listKeys = String.raw`
fail() { printf '%s\n' "$1" | head -n 1 >&2; exit 1; }
clock() { echo "$1time"; cli EVAL "local t = redis.call('TIME'); return t[1] * 1000 + math.ceil(t[2] / 1000)" 0; }
keyspace=$(cli INFO keyspace)
case $keyspace in '# Keyspace'*) ;; *) fail "$keyspace" ;; esac
for number in $(echo "$keyspace" | sed -n 's/^db\([0-9]*\):.*/\1/p'); do
  echo "$1db$number"
  cursor=0
  while
    page=$(cli -n "$number" EVAL "$2" 0 "$cursor")
    cursor=$(echo "$page" | sed -n 1p)
    case $cursor in '' | *[!0-9]*) fail "$page" ;; esac
    echo "$page" | sed 1d
    [ "$cursor" != 0 ]
  do :; done
done
functions=$(cli FUNCTION LIST WITHCODE)
case $functions in
  library_name*) printf '%s\n' "$1functions" "$functions" ;;
  '' | 'ERR unknown command'*) ;;
  *) fail "$functions" ;;
esac
clock "$1"`

const asText =
  (onText: (text: string) => void): OnLine =>
  (bytes, start, end) =>
    onText(bytes.toString('utf8', start, end))

export const listContents: ListContents = async ({ url, stream }, contents) => {
  const onLine = bySection((name) => {
    if (name === 'time') return asText((nowMs) => contents.addTime(Number(nowMs) || 0))
    if (name === 'functions')
      return asText((line) => contents.define({ id: name, label: 'code of the functions', name }, line))
    contents.beginTable({ id: name, name, unit: 'key' })
    return asText((line) => {
      const [expiresMs, digest = ''] = line.split(' ')
      contents.addKey(digest, expiresMs === '-1' ? Infinity : Number(expiresMs))
    })
  })
  const script = scriptOf(...defineClient(loginOf(url, '')), listKeys)
  const argv = ['sh', '-c', script, 'sh', headingMark, scanKeys]
  await stream({ argv, variables: { [passwordVariable]: url.password } }, onLine).catch((error: unknown) => {
    // The name of a key is part of the data.
    const reply = messageOf(error).replace(/'.*' key/, 'requested key')
    if (!/NOPERM|ACL|permission|can't (run|access)/.test(reply)) throw error
    const rights = '+@read +info +eval +time +select +function|list ~*'
    throw new EnvironmentError(`${reply}. The account ${url.user || 'default'} needs ${rights}`)
  })
}
