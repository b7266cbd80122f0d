// Lists skipped tests by name at the end of a run. With TEST_SKIPS=ci or TEST_SKIPS=full, a skip that allowed.ts does not
// allow fails the run.
import { relative } from 'node:path'
import type { Reporter, TestCase, TestModule, TestSuite, Vitest } from 'vitest/node'
import { excuseFor, type Policy } from './allowed.ts'
import { reasonOf } from './needs.ts'

/** Tests that were skipped for the same reason. */
type Group = { readonly missing: readonly string[]; readonly tests: TestCase[] }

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
    const groups = groupsOf(modules, { isFiltered })
    let forbidden = 0
    for (const [reason, { missing, tests }] of groups) {
      const excuse = this.#policy === null ? null : excuseOf(missing, this.#policy)
      if (excuse === null) forbidden += tests.length
      const verdict = excuse === null ? ' (NOT ALLOWED)' : ` (allowed: ${excuse})`
      logger.log(`Skipped: ${reason}${this.#policy === null ? '' : verdict}`)
      for (const { fullName, module } of tests)
        logger.log(`  ${relative(config.root, module.moduleId)} > ${fullName}`)
      logger.log('')
    }
    if (this.#policy === null || forbidden === 0) return
    logger.error(
      `TEST_SKIPS=${this.#policy} does not allow ${forbidden} of the skipped tests. See test/skips/allowed.ts.`,
    )
    process.exitCode = 1
  }
}

function policyOf(value = ''): Policy | null {
  if (value === 'ci' || value === 'full') return value
  if (value === '') return null
  throw new Error(`TEST_SKIPS must be ci or full, not ${value}`)
}

/** Groups skipped tests by reason. Omits those whose `beforeAll` failed. A test that a filter of names or tags left out
 * looks like one that was skipped without a reason, so a filtered run omits both. */
function groupsOf(
  modules: readonly TestModule[],
  { isFiltered }: { readonly isFiltered: boolean },
): ReadonlyMap<string, Group> {
  const groups = new Map<string, Group>()
  for (const module of modules.toSorted((a, b) => a.moduleId.localeCompare(b.moduleId))) {
    for (const test of module.children.allTests('skipped')) {
      const result = test.result()
      const note = result.state === 'skipped' ? result.note : undefined
      const { missing = [] } = test.meta()
      const stated = missing.length > 0 ? missing.map(reasonOf).join('; ') : note
      if (stated === undefined && (isFiltered || hasFailed(test.parent))) continue
      const reason = stated ?? 'no reason given: declare it with needs() of test/skips/needs.ts'
      const group = groups.get(reason) ?? { missing, tests: [] }
      group.tests.push(test)
      groups.set(reason, group)
    }
  }
  return groups
}

function hasFailed(suite: TestSuite | TestModule): boolean {
  return suite.errors().length > 0 || (suite.type === 'suite' && hasFailed(suite.parent))
}

/** One need that cannot be met is enough: the test could not run even if it had the others. */
function excuseOf(missing: readonly string[], policy: Policy): string | null {
  return missing.map((name) => excuseFor(name, policy)).find((excuse) => excuse !== null) ?? null
}
