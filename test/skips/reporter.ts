// Prints one line for each reason to skip tests, and writes the names of the tests to a file. With TEST_SKIPS=ci or
// TEST_SKIPS=full, a skip that allowed.ts does not allow fails the run.
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Reporter, TestModule, TestSuite, Vitest } from 'vitest/node'
import { excuseFor, type Policy } from './allowed.ts'
import { reasonOf, unmetCondition } from './needs.ts'

const NAMES_FILE = '.vitest/skipped.txt'
const FILES_SHOWN = 3
const NO_REASON = 'no reason given: declare it with needs() of test/skips/needs.ts'

type Skip = {
  readonly file: string
  readonly name: string
  readonly missing: readonly string[]
  /** Null if only programs are missing. They count as one reason, because one command installs them all. */
  readonly reason: string | null
}

export class SkipReporter implements Reporter {
  readonly #policy = policyOf(process.env['TEST_SKIPS'])
  #vitest: Vitest | null = null

  onInit(vitest: Vitest): void {
    this.#vitest = vitest
  }

  onTestRunEnd(modules: readonly TestModule[], _errors: unknown, end: string): void {
    if (this.#vitest === null || end === 'interrupted') return
    const { config, logger } = this.#vitest
    const isFiltered = config.testNamePattern !== undefined || (config.tagsFilter ?? []).length > 0
    const policy = this.#policy
    const skips = findSkips(modules, { isFiltered })
    const namesFile = join(config.root, NAMES_FILE)
    mkdirSync(dirname(namesFile), { recursive: true })
    writeFileSync(namesFile, skips.map((skip) => `${formatSkip(skip, policy)}\n`).join(''))
    for (const [reason, group] of Map.groupBy(skips, (skip) => skip.reason))
      logger.log(summarize(reason, group))
    if (skips.length > 0) logger.log(`${NAMES_FILE} lists the skipped tests by name.`)
    if (policy === null) return
    const forbidden = skips.filter(({ missing }) => excuseOf(missing, policy) === null)
    // In the full run, the next group overwrites the file.
    for (const skip of policy === 'full' ? skips : forbidden) logger.log(formatSkip(skip, policy))
    if (forbidden.length === 0) return
    logger.error(
      `TEST_SKIPS=${policy} does not allow ${forbidden.length} of the skipped tests. See test/skips/allowed.ts.`,
    )
    process.exitCode = 1
  }
}

function policyOf(value = ''): Policy | null {
  if (value === 'ci' || value === 'full') return value
  if (value === '') return null
  throw new Error(`TEST_SKIPS must be ci or full, not ${value}`)
}

/** Returns the skipped tests. Omits those whose `beforeAll` failed. A test that a filter of names or tags left out
 * looks like one that was skipped without a reason, so a filtered run omits both. */
function findSkips(
  modules: readonly TestModule[],
  { isFiltered }: { readonly isFiltered: boolean },
): readonly Skip[] {
  const skips: Skip[] = []
  for (const module of modules.toSorted((a, b) => a.moduleId.localeCompare(b.moduleId))) {
    for (const test of module.children.allTests('skipped')) {
      const result = test.result()
      const note = result.state === 'skipped' ? result.note : undefined
      const { missing = [] } = test.meta()
      const isExplained = missing.length > 0 || note !== undefined
      if (!isExplained && (isFiltered || hasFailed(test.parent))) continue
      const reason = missing.length > 0 ? unmetCondition(missing) : (note ?? NO_REASON)
      skips.push({ file: module.relativeModuleId, name: test.fullName, missing, reason })
    }
  }
  return skips
}

function summarize(reason: string | null, skips: readonly Skip[]): string {
  const files = [...new Set(skips.map(({ file }) => file))]
  const more = files.length > FILES_SHOWN ? ` and ${files.length - FILES_SHOWN} more` : ''
  const missing = [...new Set(skips.flatMap((skip) => skip.missing))].toSorted()
  return `Skipped ${skips.length} in ${files.slice(0, FILES_SHOWN).join(', ')}${more}: ${reason ?? reasonOf(missing)}`
}

function formatSkip({ file, name, missing, reason }: Skip, policy: Policy | null): string {
  const line = `${file} > ${name}: ${reason ?? reasonOf(missing)}`
  if (policy === null) return line
  const excuse = excuseOf(missing, policy)
  return `${line} (${excuse === null ? 'NOT ALLOWED' : `allowed: ${excuse}`})`
}

function hasFailed(suite: TestSuite | TestModule): boolean {
  return suite.errors().length > 0 || (suite.type === 'suite' && hasFailed(suite.parent))
}

/** One need that cannot be met is enough: the test could not run even if it had the others. */
function excuseOf(missing: readonly string[], policy: Policy): string | null {
  return missing.map((name) => excuseFor(name, policy)).find((excuse) => excuse !== null) ?? null
}
