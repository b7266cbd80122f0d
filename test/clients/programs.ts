import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import type { TestContext } from 'vitest'

const HOME = join(
  process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'),
  'raftway-test-clients',
)

/** `proof` exists only after a complete installation. */
const PROGRAMS = {
  /** Python with the packages of requirements.txt: mcp, openai and anthropic. */
  python: { path: 'python/bin/python', proof: 'python/requirements.txt' },
  /** The MCP client and server of mcp/go. */
  'mcp-go': { path: 'mcp-go', proof: 'mcp-go' },
} as const

/** Returns the path of a program that install.sh installs. Skips the test, with the reason, if the program is missing. */
export function programOf(name: keyof typeof PROGRAMS, context: Pick<TestContext, 'skip'>): string {
  const { path, proof } = PROGRAMS[name]
  const isThere = existsSync(join(HOME, proof)) && existsSync(join(HOME, path))
  return isThere ? join(HOME, path) : context.skip(`${name} is missing: test/clients/install.sh`)
}
