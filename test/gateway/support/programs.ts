import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'

/** Path of a Debian program, or null if it is not installed. */
export function programOf(name: string): string | null {
  return ['/usr/sbin', '/usr/bin'].map((dir) => join(dir, name)).find(existsSync) ?? null
}

/** Path of a program that `go install` has built, or null if it is not installed. */
export function goProgramOf(name: string): string | null {
  const path = join(process.env['GOBIN'] ?? join(homedir(), 'go/bin'), name)
  return existsSync(path) ? path : null
}
