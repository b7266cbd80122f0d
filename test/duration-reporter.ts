import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Reporter, TestModule, Vitest } from 'vitest/node'

const SLOWEST_SHOWN = 20

/** Records the wall time of each test file in `.vitest/durations.json`, slowest first. In CI it prints the slowest. */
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
    if (process.env['CI'] !== 'true') return
    console.log('Slowest test files:')
    for (const { file, seconds } of files.slice(0, SLOWEST_SHOWN))
      console.log(`${seconds.toFixed(1).padStart(7)} s  ${file}`)
  }
}

/** Includes the imports and the hooks. */
function secondsOf(module: TestModule): number {
  const { setupDuration, collectDuration, duration } = module.diagnostic()
  return Math.round(setupDuration + collectDuration + duration) / 1_000
}
