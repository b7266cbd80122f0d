import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Reporter, TestModule, Vitest } from 'vitest/node'

/** Records the wall time of each test file in `.vitest/durations.json`, slowest first. */
export class DurationReporter implements Reporter {
  #root = ''

  onInit({ config }: Vitest): void {
    this.#root = config.root
  }

  onTestRunEnd(modules: readonly TestModule[]): void {
    const files = modules
      .map((module) => ({ file: module.relativeModuleId, seconds: secondsOf(module) }))
      .toSorted((a, b) => b.seconds - a.seconds)
    const folder = join(this.#root, '.vitest')
    mkdirSync(folder, { recursive: true })
    writeFileSync(join(folder, 'durations.json'), `${JSON.stringify(files, null, 2)}\n`)
  }
}

/** Includes the imports and the hooks. */
function secondsOf(module: TestModule): number {
  const { setupDuration, collectDuration, duration } = module.diagnostic()
  return Math.round(setupDuration + collectDuration + duration) / 1_000
}
