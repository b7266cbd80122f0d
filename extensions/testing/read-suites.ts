import { CommandFailure, InvalidInput, UsageError } from '#cli/command/failures.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { check, type CheckResult } from '#shared/definitions/issues.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'
import type { PlacedIssue } from '#shared/documents/placed-definitions.ts'
import {
  findFiles,
  readText,
  TEST_FILES,
  UnreadableInput,
  type InputText,
} from '#shared/documents/read-files.ts'
import { splitText, type Candidate } from '#shared/documents/split-text.ts'
import { findLeftovers } from '#shared/documents/leftovers.ts'
import { Substitution, type Variables } from '#shared/documents/variables.ts'
import type { Issue } from '#shared/base/errors.ts'
import { hasGroup } from '#shared/base/groups.ts'
import { servingGroups } from '#shared/routing/groups/references.ts'
import { suiteSchema, type Suite, type TestCase } from './suite.ts'
import { checkPaths } from '#cli/command/local-paths.ts'
import { AllowedFiles } from '#shared/documents/allowed-files.ts'

/** A valid suite. `definitions` are those of the files, together with its own. */
export type LoadedSuite = {
  readonly file: string
  readonly suite: Suite
  readonly definitions: readonly DefinitionInput[]
  /** Returns `file:line:column` of the part at a dotted path. */
  readonly place: (path: string) => string
}

/** Lists the files themselves, and the test files in the folders. Throws UsageError. */
export async function findTestFiles(
  paths: readonly string[],
  allowFiles?: string,
): Promise<readonly string[]> {
  checkPaths(paths, allowFiles)
  const allowed = new AllowedFiles(paths, allowFiles)
  const list = async (path: string): Promise<readonly string[]> => {
    const files = await findFiles(path, TEST_FILES)
    for (const file of files) if (file !== path) allowed.check(file)
    return files
  }
  const lists = await Promise.all(paths.map((path) => readable(list(path))))
  return [...new Set(lists.flat())]
}

/** Reads and validates test files. Throws InvalidInput with the issues of all of them, and CommandFailure if there are none. */
export async function readSuites(
  files: readonly string[],
  definitions: readonly DefinitionInput[],
  variables: Variables,
): Promise<readonly LoadedSuite[]> {
  if (files.length === 0)
    throw new CommandFailure(
      EXIT.invalid,
      'there is no *.test.yaml file: specify test files or their folder',
    )
  const suites: LoadedSuite[] = []
  const issues: PlacedIssue[] = []
  for (const input of await Promise.all(files.map((file) => readable(readText(file))))) {
    for (const candidate of splitSuites(input, issues)) {
      const { place } = candidate
      const checked = parseSuite(candidate, variables, input.text)
      const found = checked.ok ? [] : [...checked.issues]
      if (checked.ok) {
        const all = withOwnDefinitions(definitions, checked.value, found)
        found.push(...findSuiteIssues(checked.value, all))
        suites.push({ file: input.file, suite: checked.value, definitions: all, place })
      }
      issues.push(...found.map((issue) => ({ ...issue, place: place(issue.path) })))
    }
  }
  if (issues.length > 0) throw new InvalidInput(issues)
  return suites
}

/** A variable that is not set would make a case test something else, so it is an error wherever it is not part of a body. */
function parseSuite(candidate: Candidate, variables: Variables, text: string): CheckResult<Suite> {
  const excess = findCycle(candidate.value)
  if (excess !== null) return { ok: false, issues: [excess] }
  const substitution = new Substitution(candidate, variables)
  const first = check(suiteSchema, substitution.value)
  const value = first.ok
    ? substitution.value
    : substitution.retype(substitution.value, first.issues)
  const checked = first.ok ? first : check(suiteSchema, value)
  const unset = findLeftovers(value, { variables, substitution, text })
    .filter(({ type, path }) => type !== 'doubtful' && !/(^|\.)(body|documents)(\.|$)/.test(path))
    .map(({ path, message }) => ({ path, message }))
  if (unset.length > 0) return { ok: false, issues: unset }
  return checked.ok
    ? checked
    : { ok: false, issues: checked.issues.map((issue) => substitution.explain(issue) ?? issue) }
}

function findCycle(value: unknown): Issue | null {
  try {
    JSON.stringify(value)
    return null
  } catch {
    return { path: '', message: 'has an alias that refers to its own parent: remove it' }
  }
}

function splitSuites(input: InputText, issues: PlacedIssue[]): readonly Candidate[] {
  const split = splitText(input)
  issues.push(...split.issues)
  if (split.candidates.length + split.issues.length === 0)
    issues.push({
      place: input.file,
      path: '',
      message: 'has no cases: list them under `requests`',
    })
  return split.candidates
}

async function readable<T>(reading: Promise<T>): Promise<T> {
  try {
    return await reading
  } catch (error) {
    throw error instanceof UnreadableInput ? new UsageError(error.message) : error
  }
}

/** Other kinds could hide a fault of the definitions that are tested. */
const OWN_KINDS: readonly string[] = ['Consumer', 'Secret']

function withOwnDefinitions(
  shared: readonly DefinitionInput[],
  suite: Suite,
  issues: Issue[],
): readonly DefinitionInput[] {
  const plans = new Set(shared.flatMap(({ kind, name }) => (kind === 'Plan' ? name : [])))
  const own = suite.fixtures.flatMap((value, at) => {
    const parsed = parseDefinition(value, `fixtures.${at}`)
    if (!parsed.ok) issues.push(...parsed.issues)
    else if (!OWN_KINDS.includes(parsed.value.kind))
      issues.push({
        path: `fixtures.${at}.kind`,
        message: 'must be Consumer or Secret: pass other kinds with -f',
      })
    else if (parsed.value.kind === 'Consumer') {
      for (const plan of parsed.value.spec.plans?.filter((name) => !plans.has(name)) ?? [])
        issues.push({
          path: `fixtures.${at}.spec.plans`,
          message: `there is no Plan "${plan}" in the files of -f`,
        })
    }
    return parsed.ok ? parsed.value : []
  })
  if (own.length === 0) return shared
  const isReplaced = ({ kind, name }: DefinitionInput): boolean =>
    own.some((each) => each.kind === kind && each.name === name)
  return [...shared.filter((each) => !isReplaced(each)), ...own]
}

/** Finds mistakes with which a case would pass whatever the definitions do. */
function findSuiteIssues(
  { group, requests }: Suite,
  definitions: readonly DefinitionInput[],
): readonly Issue[] {
  const consumers = new Set(
    definitions.flatMap(({ kind, name }) => (kind === 'Consumer' ? name : [])),
  )
  const issues = requests.flatMap((each, at) =>
    findCaseIssues(each, consumers).map(({ path, message }) => ({
      path: `requests.${at}${path}`,
      message,
    })),
  )
  const groups = new Set(
    definitions.flatMap((each) => (each.kind === 'Api' && servingGroups(each)) || []),
  )
  if (hasGroup([...groups], group)) return issues
  const remedy =
    groups.size === 0
      ? 'pass the APIs with -f'
      : `set \`group\` to one of ${[...groups].join(', ')}`
  return [
    { path: 'group', message: `no API belongs to the gateway group "${group}": ${remedy}` },
    ...issues,
  ]
}

function findCaseIssues(
  { send, target, response }: TestCase,
  consumers: ReadonlySet<string>,
): readonly Issue[] {
  const issues: Issue[] = []
  const { headers, ...others } = response
  if (target === undefined && Object.keys({ ...headers, ...others }).length === 0)
    issues.push({ path: '', message: 'expects nothing: add `response` or `target`' })
  const { consumer } = send.as ?? {}
  if (consumer !== undefined && !consumers.has(consumer)) {
    const message = `there is no Consumer "${consumer}": define it in the files of -f, or under \`fixtures\` in this file`
    issues.push({ path: '.send.as.consumer', message })
  }
  return issues
}
