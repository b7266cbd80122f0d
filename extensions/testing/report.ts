import type { Colours } from '#cli/command/colour.ts'
import { counted, printable } from '#cli/command/output.ts'
import type { PlacedDefinition } from '#shared/documents/placed-definitions.ts'
import type { AccessRecord } from '#shared/records/access-record.ts'
import { iterateValues } from '#shared/routing/hash-map.ts'
import { effectivePlugins, findApi, type RoutingTable } from '#shared/routing/table.ts'
import type { CompiledRoute } from '#shared/routing/types.ts'
import { compare, type Difference } from './compare.ts'
import type { LoadedSuite } from './read-suites.ts'
import type { Observation } from './test-gateway.ts'

/** Routes that the text lists as not reached, and characters of a value that it shows. */
const ROUTES_SHOWN_MAX = 50
const VALUE_CHARS_MAX = 300

/** A route, and `file:line:column` of its definition. */
type PlacedRoute = { readonly route: string; readonly place: string }

/** A case that has failed. */
type Failure = {
  readonly place: string
  readonly differences: readonly (Difference & { readonly place: string })[]
  /** Null: no route matched. */
  readonly matched: PlacedRoute | null
  readonly reason: string
  readonly notes: readonly string[]
}

type CaseResult = {
  readonly name: string
  readonly failure: Failure | null
  /** For a case that has passed, perhaps for the wrong reason. Each begins with its place. */
  readonly warnings: readonly string[]
}

/** The result of `raftway test`, as `-o json` prints it. */
export type Report = {
  readonly passed: number
  readonly failed: number
  readonly suites: readonly { readonly file: string; readonly cases: readonly CaseResult[] }[]
  readonly routes: number
  readonly unreached: readonly PlacedRoute[]
}

/** A suite that has run, with one observation for each case. */
export type SuiteRun = LoadedSuite & { readonly observations: readonly Observation[] }

/** The definitions under test. */
type Subject = { readonly table: RoutingTable; readonly loaded: readonly PlacedDefinition[] }

/** Compares each case with its observation, and finds the routes that no case has reached. */
export function createReport(runs: readonly SuiteRun[], subject: Subject): Report {
  const suites = runs.map((run) => ({
    file: run.file,
    cases: run.observations.map((observation, at) => judgeCase(run, at, { observation, subject })),
  }))
  const cases = suites.flatMap((suite) => suite.cases)
  const failed = cases.filter(({ failure }) => failure !== null).length
  const reached = new Set(
    runs.flatMap((run) =>
      run.observations.flatMap(({ records }) => records.map(({ route }) => route)),
    ),
  )
  const routes = [...iterateValues(subject.table.apis)].flatMap((api) => api.routes)
  const unreached = routes
    .filter(({ name }) => !reached.has(name))
    .toSorted((a, b) => a.api.localeCompare(b.api) || a.at - b.at)
    .map((route) => placeRoute(route, subject))
  return { passed: cases.length - failed, failed, suites, routes: routes.length, unreached }
}

function judgeCase(
  { suite, place }: SuiteRun,
  at: number,
  { observation, subject }: { readonly observation: Observation; readonly subject: Subject },
): CaseResult {
  const testCase = suite.requests[at]
  if (testCase === undefined) throw new RangeError('each observation has a case')
  const { send, repeat, why } = testCase
  const request = `${send.method.toUpperCase()} ${send.url}${repeat > 1 ? `, request ${repeat} of ${repeat}` : ''}`
  const name = testCase.name === undefined ? request : `${testCase.name} (${request})`
  const differences = compare(testCase, observation).map((each) => ({
    ...each,
    place: place(`requests.${at}.${each.path}`),
  }))
  const { doubts, records } = observation
  if (differences.length === 0) {
    const { status, code } = testCase.response
    const isUnrouted = (status ?? code) === undefined && records.at(-1)?.code === 'NOT_FOUND'
    const all = isUnrouted
      ? [...doubts, 'no route matches the request: if that is intended, expect the status 404']
      : doubts
    return {
      name,
      failure: null,
      warnings: all.map((each) => `${place(`requests.${at}`)}: ${each}`),
    }
  }
  // An internal API decides after the API that has called it, and its record comes first.
  const record = records.find(({ route }) => route !== null) ?? records.at(-1)
  const route = findApi(subject.table, record?.api ?? '')?.routes.find(
    (each) => each.name === record?.route,
  )
  const failure = {
    place: place(`requests.${at}`),
    differences,
    matched: route === undefined ? null : placeRoute(route, subject),
    reason: describeOutcome(records.find(({ code }) => code !== null) ?? record, route, subject),
    notes: [
      ...(why === undefined ? [] : [`expected because: ${why}`]),
      ...doubts,
      ...observation.notes,
    ],
  }
  return { name, failure, warnings: [] }
}

function placeRoute({ api, at, name }: CompiledRoute, { loaded }: Subject): PlacedRoute {
  const owner = loaded.find(
    ({ definition }) => definition.kind === 'Api' && definition.name === api,
  )
  return { route: name, place: owner?.place(`spec.routes.${at}`) ?? '' }
}

function describeOutcome(
  record: AccessRecord | undefined,
  route: CompiledRoute | undefined,
  { table }: Subject,
): string {
  if (record === undefined) return 'the gateway did not process the request'
  const { code, consumer, reason, status, target } = record
  if (code !== null)
    return `the gateway responded with ${status} ${code}${reason === null ? '' : `: ${reason}`}`
  const plugins = Object.keys((route && effectivePlugins(table.defaults, route)) ?? {})
  const passed =
    plugins.length === 0
      ? 'the route has no plugins'
      : `the route has the plugins ${plugins.join(', ')}`
  const caller = consumer === null ? 'the request' : `the request of ${consumer}`
  const outcome =
    target === null
      ? `responded to ${caller} itself with ${status}`
      : `forwarded ${caller} to ${target}`
  return `the gateway ${outcome}; ${passed}`
}

function formatFailure({ differences, matched, reason, notes }: Failure): readonly string[] {
  return [
    ...differences.map(
      ({ place, path, expected, actual }) =>
        `${place}: ${path}: expected ${formatValue(expected)}, got ${formatValue(actual)}`,
    ),
    matched === null ? 'route: none matches' : `route: ${matched.route} (${matched.place})`,
    `reason: ${reason}`,
    ...notes.map((note) => `note: ${note}`),
  ].map(printable)
}

function formatValue(value: unknown): string {
  const text = value === null ? 'nothing' : JSON.stringify(value)
  return text.length > VALUE_CHARS_MAX ? `${text.slice(0, VALUE_CHARS_MAX)}…` : text
}

/** Formats a report for a terminal. */
export function formatText(
  { passed, failed, suites, routes, unreached }: Report,
  { green, red, dim }: Colours,
): string {
  const lines = suites.flatMap(({ file, cases }) => {
    if (cases.every(({ failure }) => failure === null))
      return `${green('PASS')} ${printable(file)}: ${counted(cases.length, 'case')}`
    return cases.flatMap(({ name, failure }) =>
      failure === null
        ? []
        : [
            `${red('FAIL')} ${printable(`${failure.place}: ${name}`)}`,
            ...formatFailure(failure).map((line) => `  ${line}`),
          ],
    )
  })
  if (unreached.length > 0) {
    const hidden = unreached.length - ROUTES_SHOWN_MAX
    lines.push(
      '',
      'routes that no case reaches:',
      ...unreached
        .slice(0, ROUTES_SHOWN_MAX)
        .map(({ route, place }) => `  ${printable(route)} ${dim(`(${printable(place)})`)}`),
      ...(hidden > 0 ? [`  … and ${hidden} more: -o json lists all`] : []),
    )
  }
  const summary = `${passed} of ${counted(passed + failed, 'case')} passed; ${routes - unreached.length} of ${counted(routes, 'route')} reached`
  return `${[...lines, '', failed === 0 ? green(summary) : red(summary)].join('\n')}\n`
}

/** Formats a report as JUnit XML, which GitLab, Jenkins and others display. */
export function formatJunit({ passed, failed, suites }: Report): string {
  const lines = suites.flatMap(({ file, cases }) => {
    const failures = cases.filter(({ failure }) => failure !== null).length
    const elements = cases.map(({ name, failure }, at) => {
      // CI systems merge cases with the same name.
      const start = `    <testcase classname="${escapeXml(file)}" name="${at + 1}. ${escapeXml(name)}" file="${escapeXml(file)}"`
      if (failure === null) return `${start}/>`
      const text = formatFailure(failure).map(escapeXml)
      return `${start}>\n      <failure message="${text[0]}">${text.join('\n')}</failure>\n    </testcase>`
    })
    return [
      `  <testsuite name="${escapeXml(file)}" tests="${cases.length}" failures="${failures}" errors="0">`,
      ...elements,
      '  </testsuite>',
    ]
  })
  const root = `<testsuites name="raftway test" tests="${passed + failed}" failures="${failed}" errors="0">`
  return ['<?xml version="1.0" encoding="UTF-8"?>', root, ...lines, '</testsuites>', ''].join('\n')
}

/** XML 1.0 cannot contain control characters, even as references. */
function escapeXml(text: string): string {
  return printable(text.toWellFormed())
    .replaceAll(/[\ufffe\uffff]/g, '?')
    .replaceAll(/[<>&"]/g, (char) => `&#${char.charCodeAt(0)};`)
}
