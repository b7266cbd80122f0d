import { rateLimit } from '../../../gateway/callers/limits/rate-limit.ts'
import type { CompilePlugin } from '../../../gateway/request/phases/plugin.ts'
import type { declaration } from './options.ts'

export const compile: CompilePlugin<typeof declaration> = (options, services, site) => ({
  request: rateLimit({ ...options, bucket: site.bucket }, services),
})
