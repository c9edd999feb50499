-- Subscribes to each region's readiness feed (protocol/reference/readiness.ts) and keeps HAProxy's routing map up to date. No Lua runs per request.
-- Arguments: the map file, then the regions, nearest first. The map's keys are `<data set>.writes` and `<data set>.reads`.
local routes_file = ...
local regions = { select(2, ...) }

local feed_port = 8079
local connect_timeout_s = 1
local reconnect_delay_ms = 100
-- The nearest region serves this area's reads, so its loss must be detected soonest.
local nearest = { heartbeat_ms = 300, silence_limit_s = 0.95 }
local remote = { heartbeat_ms = 900, silence_limit_s = 3 }

-- health[data set][region] = { reads = 'fresh' | 'stale' | 'none', writable_since = sequence number or nil }
local health = {}
local sequence = 0

-- The region that became writable last: a former primary that is cut off reports itself writable a little longer.
local function write_region(by_region)
  local chosen, latest = nil, 0
  for region, state in pairs(by_region) do
    if (state.writable_since or 0) > latest then chosen, latest = region, state.writable_since end
  end
  return chosen
end

-- The nearest fresh region, otherwise the nearest stale one.
local function read_region(by_region)
  for _, wanted in ipairs({ 'fresh', 'stale' }) do
    for _, region in ipairs(regions) do
      if by_region[region] and by_region[region].reads == wanted then return region end
    end
  end
end

-- An empty line marks the region as down. If no region is ready, the previous route stays (fail open).
local function apply(region, line)
  sequence = sequence + 1
  local reported = {}
  for name, writes, reads in line:gmatch('(%w+)=(%a+),(%a+)') do
    health[name] = health[name] or {}
    local since = (health[name][region] or {}).writable_since or sequence
    reported[name] = { reads = reads, writable_since = writes == 'writable' and since or nil }
  end
  for name, by_region in pairs(health) do
    by_region[region] = reported[name]
    for use, chosen in pairs({ writes = write_region(by_region), reads = read_region(by_region) }) do
      core.set_map(routes_file, name .. '.' .. use, chosen)
    end
  end
  core.Info('readiness of ' .. region .. ': ' .. (line == '' and 'unreachable' or line))
end

local function watch(region, timing)
  local address = core.backends['orders-' .. region].servers.gate:get_addr():match('^[^:]+')
  local previous = ''
  local function update(line)
    if line ~= previous then apply(region, line) end
    previous = line
  end
  while true do
    local socket = core.tcp()
    socket:settimeout(connect_timeout_s)
    if socket:connect(address, feed_port) then
      socket:settimeout(timing.silence_limit_s)
      socket:send(timing.heartbeat_ms .. '\n')
      for line in function() return socket:receive('*l') end do update(line) end
    end
    socket:close()
    update('')
    core.msleep(reconnect_delay_ms)
  end
end

for index, region in ipairs(regions) do
  core.register_task(function() watch(region, index == 1 and nearest or remote) end)
end
