import { rateLimit, type CompilePlugin } from '#gateway/plugin.ts'
import type { declaration } from './options.ts'

export const compile: CompilePlugin<typeof declaration> = (options, services, site) => ({
  request: rateLimit({ ...options, bucket: site.bucket }, services),
})
