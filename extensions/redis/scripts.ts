import { createHash } from 'node:crypto'
import { SET_BACK_MS_MAX } from '#gateway/callers/limits/rules.ts'

/** A Lua script for Redis, with the hash that identifies it. */
export type Script = { readonly text: string; readonly sha: string }

function script(text: string): Script {
  return { text, sha: createHash('sha1').update(text).digest('hex') }
}

/** Without a given time, use the Redis clock: all gateways share it. */
const NOW = `
local now = tonumber(ARGV[1])
if not now then
  local time = redis.call('TIME')
  now = time[1] * 1000 + math.floor(time[2] / 1000)
end
local leaseMs = tonumber(ARGV[2])
`

/**
 * Evaluates all limits of a request. This is `gateway/callers/limits/rules.ts` in Lua, with the same arithmetic in the same order.
 *
 *     KEYS    one per counter
 *     ARGV    now or '', milliseconds of a lease, and 'count', 'check' (counts nothing) or the time of a decision to revert;
 *             for each counter: algorithm, limit, windowMs, burst, cost, and a lease id, 'spent', which is never refused, or
 *             'reserved', which passes while anything is left
 *     result  which one refuses (0: none), milliseconds to wait (-1: forever), now;
 *             for each counter: what is left, milliseconds to its reset
 *
 * A counter has three numbers, `a`, `b` and `c` of `rules.ts`, and expires when it no longer matters. A concurrency counter is a
 * sorted set of leases with their expiry times.
 */
export const DECIDE = script(`${NOW}
local floor, ceil, max = math.floor, math.ceil, math.max
local ALMOST = 1e-6
local countedAt = tonumber(ARGV[3])

local function overlapsAtMost(most, before, windowMs)
  if before <= most then return 0 end
  return floor(windowMs * (before - most - 1) / before) + 1
end

local function dropIfFuture(c, atMs)
  if atMs - now > c.windowMs + ${SET_BACK_MS_MAX} then c.a, c.b, c.c = 0, 0, 0 end
end

local function roll(c)
  dropIfFuture(c, c.a * c.windowMs)
  local window = floor(now / c.windowMs)
  if window > c.a then
    c.c = window == c.a + 1 and c.b or 0
    c.a, c.b = window, 0
  end
  c.restMs = c.windowMs - max(0, now - c.a * c.windowMs)
end

local function overlapping(c)
  return floor(c.c * c.restMs / c.windowMs)
end

local WINDOW = { load = roll }

function WINDOW.count(c)
  c.b = c.b + c.cost
  return (c.a + c.rule.windows) * c.windowMs
end

function WINDOW.revert(c)
  local ago = c.a - floor(countedAt / c.windowMs)
  if ago == 1 then c.c = max(0, c.c - c.cost) elseif ago < 1 then c.b = max(0, c.b - c.cost) end
  return (c.a + c.rule.windows) * c.windowMs
end

function WINDOW.reset(c)
  return c.restMs
end

local SLIDING = setmetatable({ windows = 2 }, { __index = WINDOW })

function SLIDING.wait(c)
  local left = c.limit - c.b - c.cost
  if left >= 0 then
    if overlapping(c) <= left then return 0 end
    return overlapsAtMost(left, c.c, c.windowMs) - (c.windowMs - c.restMs)
  end
  if c.cost > c.limit then return math.huge end
  return c.restMs + overlapsAtMost(c.limit - c.cost, c.b, c.windowMs)
end

function SLIDING.left(c)
  return c.limit - c.b - overlapping(c)
end

local FIXED = setmetatable({ windows = 1 }, { __index = WINDOW })

function FIXED.wait(c)
  if c.b + c.cost <= c.limit then return 0 end
  return c.cost > c.limit and math.huge or c.restMs
end

function FIXED.left(c)
  return c.limit - c.b
end

local BUCKET = {}

function BUCKET.load(c)
  dropIfFuture(c, c.b)
  local sinceMs = now - c.b
  if sinceMs > 0 then
    c.a, c.b = max(0, c.a - sinceMs * c.limit / c.windowMs), now
  end
end

function BUCKET.wait(c)
  local lacking = c.a + c.cost - c.burst
  if lacking <= ALMOST then return 0 end
  return c.cost > c.burst and math.huge or ceil(lacking * c.windowMs / c.limit)
end

function BUCKET.count(c)
  c.a = c.a + c.cost
  return c.b + c.a * c.windowMs / c.limit
end

function BUCKET.revert(c)
  c.a = max(0, c.a - c.cost)
  return c.b + c.a * c.windowMs / max(1, c.limit)
end

function BUCKET.left(c)
  return floor(c.burst - c.a + ALMOST)
end

function BUCKET.reset(c)
  return c.limit == 0 and c.windowMs or ceil(c.a * c.windowMs / c.limit)
end

local CONCURRENCY = { isSet = true }

function CONCURRENCY.load(c)
  redis.call('ZREMRANGEBYSCORE', c.key, '-inf', now)
  c.a = redis.call('ZCARD', c.key)
end

function CONCURRENCY.wait(c)
  return c.a + c.cost <= c.limit and 0 or 1
end

function CONCURRENCY.count(c)
  c.a = c.a + c.cost
  redis.call('ZADD', c.key, now + leaseMs, c.lease)
  redis.call('PEXPIRE', c.key, leaseMs)
end

function CONCURRENCY.revert(c)
  c.a = c.a - redis.call('ZREM', c.key, c.lease)
end

function CONCURRENCY.left(c)
  return c.limit - c.a
end

function CONCURRENCY.reset()
  return 0
end

local RULES = {
  ['sliding-window'] = SLIDING,
  ['fixed-window'] = FIXED,
  ['token-bucket'] = BUCKET,
  concurrency = CONCURRENCY,
}

local counters, refusing, waitMs = {}, 0, 0
for i, key in ipairs(KEYS) do
  local at = 6 * i - 2
  local c = {
    key = key, rule = RULES[ARGV[at]], lease = ARGV[at + 5], a = 0, b = 0, c = 0,
    limit = tonumber(ARGV[at + 1]), windowMs = tonumber(ARGV[at + 2]),
    burst = tonumber(ARGV[at + 3]), cost = tonumber(ARGV[at + 4]),
  }
  if not c.rule.isSet then
    local known = redis.call('GET', key)
    if known then c.a, c.b, c.c = struct.unpack('<ddd', known) end
  end
  c.rule.load(c)
  local cost = c.cost
  c.cost = c.lease == 'reserved' and 1 or max(1, cost)
  local wait = c.lease == 'spent' and 0 or c.rule.wait(c)
  c.cost = cost
  if wait > 0 and refusing == 0 then refusing = i end
  waitMs = max(waitMs, wait)
  counters[i] = c
end

local answer = { refusing, waitMs == math.huge and -1 or waitMs, now }
local change = countedAt and 'revert' or (ARGV[3] == 'count' and refusing == 0 and 'count')
for _, c in ipairs(counters) do
  if change then
    local expires = c.rule[change](c)
    if expires then
      redis.call('SET', c.key, struct.pack('<ddd', c.a, c.b, c.c), 'PX', max(1, ceil(expires - now)))
    end
  end
  local left = max(0, c.rule.left(c) + (change == 'count' and c.lease == 'reserved' and c.cost or 0))
  c.cost = 1
  answer[#answer + 1] = left
  answer[#answer + 1] = left == 0 and c.limit > 0 and not c.rule.isSet and c.rule.wait(c) or c.rule.reset(c)
end
return answer
`)

/** Arguments of DECIDE for one key. They write a counter that expires after a millisecond. */
export const PROBE_ARGS = ['', '1', 'count', 'fixed-window', '1', '1', '1', '0', 'spent']

/**
 * Renews a worker's leases in one counter, and removes those that it has released: a failover may have lost the release.
 *
 *     KEYS    the counter
 *     ARGV    now or '', milliseconds of a lease, the prefix of the worker's leases, the number of its next lease;
 *             for each of its leases: the id, and 'held', or 'asked' while the decision is pending
 */
export const RENEW = script(`${NOW}
local key, owner, known = KEYS[1], ARGV[3], {}
for at = 5, #ARGV, 2 do
  known[ARGV[at]] = true
  if ARGV[at + 1] == 'held' then redis.call('ZADD', key, now + leaseMs, ARGV[at]) end
end
for _, lease in ipairs(redis.call('ZRANGE', key, 0, -1)) do
  local number = lease:sub(1, #owner) == owner and tonumber(lease:sub(#owner + 1))
  if number and number < tonumber(ARGV[4]) and not known[lease] then redis.call('ZREM', key, lease) end
end
return redis.call('PEXPIRE', key, leaseMs)
`)
