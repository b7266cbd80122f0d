import { rateLimit } from 'raftway/counters'
import type { Setup } from 'raftway/plugin'
import type plugin from './plugin.ts'

export const setup: Setup<typeof plugin> = (options, host) => ({
  request: rateLimit({ ...options, bucket: host.bucket }, host),
})
