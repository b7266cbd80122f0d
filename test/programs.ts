// Finds the outside programs that tests and benchmarks run.
import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { homeOf, isInstalled, pathsOf, systemProgramOf } from './install/recipe.ts'
import { TOOLS } from './install/tools.ts'

/**
 * Returns the path of a program, or null if it is missing. The pinned version that `npm run test:install` installs takes
 * precedence over the one on the PATH.
 */
export function programOf(name: string): string | null {
  // TEST_REDIS is the path of a compatible server, such as valkey-server.
  const redis = process.env['TEST_REDIS']
  if (name === 'redis-server' && redis !== undefined) return redis
  for (const tool of TOOLS) {
    const path = tool.programs[name]
    if (path !== undefined && isInstalled(tool)) return join(homeOf(tool), path)
  }
  if (name === 'old-node') return pathsOf('node').find(isTooOld) ?? null
  return systemProgramOf(name)
}

/** Returns the path of a program that the test has declared with `needs`. Throws if it is missing. */
export function pathOf(name: string): string {
  const path = programOf(name)
  if (path === null) throw new Error(`${name} is not installed`)
  return path
}

/** Whether this is a Node that cannot run the project. */
function isTooOld(file: string): boolean {
  if (!existsSync(file)) return false
  const version = execFileSync(file, ['--version'], { encoding: 'utf8' })
  const [major = 0, minor = 0] = version.slice(1).split('.').map(Number)
  return major < 24 || (major === 24 && minor < 12)
}
