import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { Terminal } from '#shared/command/command.ts'
import { colours } from '#shared/command/colour.ts'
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
  /** Whether the sample is the only revision. */
  readonly isFresh: boolean
  /** What extensions have added to the demo. */
  readonly parts: readonly DemoPart[]
}

/** The self-signed certificate of the gateways, in the data directory. */
export const LOCAL_CERTIFICATE_FILE = 'localhost.pem'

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

/** Returns command lines to paste into another shell in the same folder. Each works on its own. */
export function suggestCommands(
  state: DevState,
  terminal: Pick<Terminal, 'cwd' | 'env'>,
): readonly Suggestion[] {
  const { plan, samples } = state
  // Without --control, commands would go to the cluster of a context or a variable.
  const isRedirected =
    existsSync(contextsPath(terminal.env) ?? '') || !!terminal.env['RAFTWAY_CONTROL']
  const isDefault = plan.nodes[0]?.api === 7400 && !isRedirected
  const everywhere = ['--control', controlUrls(plan)]
  const prefix = commandPrefix(terminal)
  const raftway = (...words: readonly string[]): string =>
    `${prefix} ${shellWords([...words, ...(isDefault ? [] : everywhere)])}`
  const gateway = plan.gateways[0]
  const curl = (path: string, ...headers: readonly string[]): string =>
    shellWords([
      'curl',
      '-i',
      `http://127.0.0.1:${gateway?.http}${path}`,
      ...headers.flatMap((header) => ['-H', header]),
    ])
  const leader = state.children.find(({ name }) => name === state.leader)
  const apply = raftway('apply', '-f', join(samples, 'canary.yaml'), '--wait')
  return [
    { what: 'Show the leader and the state of each node', line: raftway('cluster', 'status') },
    { what: 'List the definitions', line: raftway('get', 'apis') },
    ...when(gateway !== undefined, [
      { what: 'Show the revision of each gateway', line: raftway('gateways') },
      {
        what: 'Send a request through the gateway',
        line: curl('/pets/7', 'Host: api.example.com'),
      },
      {
        what: 'The same with https, and the local certificate',
        line: secureCurl(state),
      },
    ]),
    {
      what: 'Explain how it is routed',
      line: raftway('explain', 'GET', 'http://api.example.com/pets/7'),
    },
    { what: 'Push a canary, and wait until gateways serve it', line: apply },
    ...when(gateway !== undefined, [
      {
        what: 'Call the canary',
        line: curl('/cart/', 'Host: cart.example.com', 'x-canary: yes'),
      },
    ]),
    ...state.parts
      .flatMap(({ suggestions = [] }) => suggestions)
      .map(({ what, words }) => ({
        what,
        line: words[0] === 'raftway' ? raftway(...words.slice(1)) : shellWords(words),
      })),
    { what: 'Who changed what', line: raftway('history') },
    ...when(state.isFresh, [
      {
        what: 'Undo all changes: return to revision 1, with only the sample API',
        line: raftway('rollback', '1', '--wait', '-m', 'back to the sample'),
      },
    ]),
    ...when(leader !== undefined && plan.nodes.length >= 3, [
      { what: `Kill the leader, ${leader?.name}`, line: `kill -9 ${leader?.pid}` },
      {
        what: 'See the new leader',
        line: `${prefix} ${shellWords(['cluster', 'status', ...everywhere])}`,
      },
    ]),
  ]
}

function secureCurl({ plan, dataDir }: DevState): string {
  const url = `https://127.0.0.1:${plan.gateways[0]?.https}/pets/7`
  const trust = ['--cacert', join(dataDir, LOCAL_CERTIFICATE_FILE)]
  return shellWords(['curl', '-i', ...trust, url, '-H', 'Host: api.example.com'])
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
  ].join('\n')
}

function when<T>(condition: boolean, list: readonly T[]): readonly T[] {
  return condition ? list : []
}
