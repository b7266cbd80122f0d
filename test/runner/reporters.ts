import type { Reporter, TestCase, TestModule, TestSpecification } from 'vitest/node'
import { DurationReporter } from './duration-reporter.ts'
import { SkipReporter } from '../skips/reporter.ts'

const ROWS_MAX = 8
const ROW_FILES_MIN = 50

/** Returns the reporters in the order of their output. `minimal` prints failures with their console output, and then the totals. */
export function createReporters(): (Reporter | 'minimal')[] {
  return [new ProgressReporter(), new DurationReporter(), new SkipReporter(), 'minimal']
}

/** Prints a dot for each finished file. The number of rows does not depend on the speed of the machine. */
class ProgressReporter implements Reporter {
  #total = 0
  #finished = 0
  #isRowOpen = false

  onTestRunStart(files: readonly TestSpecification[]): void {
    this.#total = files.length
    this.#finished = 0
  }

  onTestCaseResult(test: TestCase): void {
    if (!test.ok()) this.#endRow()
  }

  onTestModuleEnd(module: TestModule): void {
    process.stdout.write(module.ok() ? '.' : 'x')
    this.#isRowOpen = true
    this.#finished++
    const rowFiles = Math.max(ROW_FILES_MIN, Math.ceil(this.#total / ROWS_MAX))
    if (!module.ok() || this.#finished % rowFiles === 0) this.#endRow()
  }

  onTestRunEnd(): void {
    this.#endRow()
  }

  #endRow(): void {
    if (this.#isRowOpen) process.stdout.write(` ${this.#finished}/${this.#total} files\n`)
    this.#isRowOpen = false
  }
}
