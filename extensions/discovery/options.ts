import { existsSync } from 'node:fs'
import { mustBe, type OptionTable } from '#shared/process/options.ts'

/** The options of `raftway gateway start` for discovery. */
export const DISCOVERY_OPTIONS = {
  kubeconfig: {
    type: 'text',
    section: 'What definitions may access',
    parse: mustBe('a kubeconfig file that exists', (file) => existsSync(file)),
    description:
      'kubeconfig file for Upstreams with discover.kubernetes; default the service account of the pod',
  },
} as const satisfies OptionTable

declare module '#gateway/process/options.ts' {
  interface GatewayOptionTables {
    discovery: typeof DISCOVERY_OPTIONS
  }
}
