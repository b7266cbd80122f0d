import { rateLimit, type Setup } from '#gateway/plugin.ts'
import type plugin from './plugin.ts'

export const setup: Setup<typeof plugin> = (options, host) => ({
  request: rateLimit({ ...options, bucket: host.bucket }, host),
})
