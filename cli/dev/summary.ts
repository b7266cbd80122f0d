import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { Terminal } from '#shared/registry/command.ts'
import { colours } from '../command/colour.ts'
import { contextsPath } from '../contexts/context-file.ts'
import { renderTable } from '../render/table.ts'
import type { DevChild } from './child.ts'
import type { DemoPart } from './demo-parts.ts'
import type { DevPlan } from './plan.ts'
import { commandPrefix, shellWords } from './words.ts'

/** The running processes. */
export type DevState = {
  readonly plan: DevPlan
  readonly children: readonly DevChild[]
  readonly leader: string | null
  /** Folder with examples, relative to the current one. */
  readonly samples: string
  readonly dataDir: string
  /** What extensions have added to the demo. */
  readonly parts: readonly DemoPart[]
}

/** A command line to paste, and what it shows. */
export type Suggestion = { readonly what: string; readonly line: string }

/** Every control URL, for commands that must work while any node is down. */
export function controlUrls(plan: DevPlan): string {
  return plan.nodes.map(({ api }) => `http://127.0.0.1:${api}`).join(',')
}

/** Address of the web console on the first node. */
export function consoleUrl({ nodes }: DevPlan): string {
  return `http://127.0.0.1:${nodes[0]?.api}/console/`
}

/** Returns the first steps of the README, and those of the demo, as lines to paste into another shell in the same folder. */
export function suggestCommands(
  state: DevState,
  terminal: Pick<Terminal, 'cwd' | 'env'>,
): readonly Suggestion[] {
  const { plan, samples } = state
  // Without --control, commands would go to the cluster of a context or a variable.
  const isRedirected =
    existsSync(contextsPath(terminal.env) ?? '') || !!terminal.env['RAFTWAY_CONTROL']
  const [first, second] = plan.nodes
  const isDefault = first?.api === 7400 && !isRedirected
  const raftway = (...words: readonly string[]): string =>
    `${commandPrefix(terminal)} ${shellWords(words)}`
  const control = isDefault ? [] : ['--control', controlUrls(plan)]
  const node = `http://127.0.0.1:${(second ?? first)?.api}`
  const calls = plan.gateways.slice(0, 1).map(({ http }) => ({
    what: 'Call it through the gateway',
    line: `curl -s -H 'Host: hello.example.com' http://127.0.0.1:${http}/world`,
  }))
  return [
    { what: 'See the leader and the members', line: raftway('cluster', 'status', ...control) },
    {
      what: 'Push an API to any node, and wait until the gateways serve it',
      line: raftway('apply', '-f', join(samples, 'hello.yaml'), '--control', node, '--wait'),
    },
    ...calls,
    ...state.parts
      .flatMap(({ suggestions = [] }) => suggestions)
      .map(({ what, words }) => ({
        what,
        line: words[0] === 'raftway' ? raftway(...words.slice(1), ...control) : shellWords(words),
      })),
  ]
}

/** Prints the summary for humans: what runs where, and what to try. */
export function renderSummary(state: DevState, terminal: Terminal): string {
  const { plan, children, dataDir } = state
  const { bold, dim } = colours(terminal)
  const pidOf = (name: string): number | string =>
    children.find((child) => child.name === name)?.pid ?? ''
  const rows = [
    ...plan.nodes.map(({ name, api, peer }) => [
      name,
      name === state.leader ? 'node, leader' : 'node',
      pidOf(name),
      `http://127.0.0.1:${api}, peers on 127.0.0.1:${peer}`,
    ]),
    ...plan.gateways.map(({ name, http, https, status }) => [
      name,
      'gateway',
      pidOf(name),
      `http://127.0.0.1:${http}, https://127.0.0.1:${https}, status on http://127.0.0.1:${status}/status`,
    ]),
    ...state.parts
      .flatMap(({ gateways = [] }) => gateways)
      .map(({ name, role, where }) => [name, role, pidOf(name), where]),
    ['target', 'sample target', process.pid, `http://127.0.0.1:${plan.target}`],
  ]
  const tries = suggestCommands(state, terminal).map(
    ({ what, line }) => `  ${dim(`# ${what}`)}\n  ${line}\n`,
  )
  return [
    bold('Raftway is running. Ctrl-C stops everything.'),
    '',
    `Open ${bold(consoleUrl(plan))} to monitor and configure it.`,
    `The documentation is at ${consoleUrl(plan)}docs/`,
    ...state.parts.map(({ hint }) => hint),
    '',
    renderTable(['NAME', 'WHAT', 'PID', 'WHERE'], rows),
    `Data and logs are in ${dataDir}`,
    '',
    bold('Try, in another shell in this folder:'),
    '',
    ...tries,
    'Continue with "The first five minutes" in the README.\n',
  ].join('\n')
}
