import type { DefinitionResponse } from '#shared/api/common.ts'
import { CONFIG } from '#shared/api/config.ts'
import { definitionContracts } from '#shared/api/definitions.ts'
import { GATEWAYS } from '#shared/api/gateways.ts'
import { PROBLEMS } from '#shared/api/problems.ts'
import { colours } from '../command/colour.ts'
import { defineCommand, type Terminal } from '#shared/registry/command.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { ApiProblem, UsageError } from '../command/failures.ts'
import { OUTPUT_OPTION, printable, printJson } from '../command/output.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import type { Kind } from '#shared/definitions/kinds.ts'
import { APP } from '#shared/definitions/upstreams/application.ts'
import { listUpstreamLocations } from '#shared/definitions/upstreams/upstream-locations.ts'
import { definitionYaml } from '#shared/definitions/definition-yaml.ts'
import { CONTROL_OPTION, withClient } from '../client/client-options.ts'
import type { ControlClient } from '../client/control-client.ts'
import { consumerSpec } from '../consumers/edit.ts'
import { findKeyUses } from '../past-requests.ts'
import { readStatuses } from '../definitions.ts'
import { loadServices } from '../extensions.ts'
import { findListing, showListing } from '../listings/listing.ts'
import { renderTargets, selectTargets } from '../listings/targets.ts'
import { readReference, splitReference } from '../parse/kind-argument.ts'
import { definitionTable } from '../render/definition-table.ts'
import { renderProblems } from '../render/problems.ts'
import { renderTable } from '../render/table.ts'
import { keyTable } from './callers/key.ts'
import { historyTable } from './history.ts'

const CHANGES_SHOWN = 5

/** One part of `raftway describe`. */
export type Section = {
  /** Its member in the JSON output. */
  readonly name: string
  readonly title: string
  /** Returns null if the section does not apply to the definition. Throws as the client does. */
  read(subject: {
    readonly client: ControlClient
    readonly terminal: Terminal
    readonly kind: Kind
    readonly definition: DefinitionResponse
  }): Promise<{ readonly json: unknown; readonly text: string } | null>
}

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In commands: a section for `raftway describe`. */
    describeSection: Section
  }
}

const STATUS: Section = {
  name: 'status',
  title: 'Status',
  async read({ client, kind, definition }) {
    const statuses = await readStatuses(client, kind, {})
    const json = statuses?.get(definition.name)
    return json === undefined
      ? null
      : { json, text: definitionTable(kind, [definition], { statuses }) }
  },
}

const KEYS: Section = {
  name: 'keyUses',
  title: 'Keys',
  async read({ client, kind, definition }) {
    const keys = kind === 'Consumer' ? (consumerSpec(definition).credentials?.keys ?? []) : []
    if (keys.length === 0) return null
    const uses = await findKeyUses(client, definition.name)
    return { json: uses && Object.fromEntries(uses), text: keyTable(keys, Date.now(), uses) }
  },
}

const SERVED_BY: Section = {
  name: 'gateways',
  title: 'Gateways',
  async read({ client, kind, definition: { name, revision, spec } }) {
    const { groups = ['default'], internal } = spec as ApiSpec // The other kinds have the same `groups`.
    if (!['Api', 'Listener', 'Stream', 'Certificate'].includes(kind)) return null
    const { items } = await client.call(GATEWAYS.listGateways)
    const json = items
      .filter(
        ({ group, status }) =>
          status !== 'stopped' &&
          (internal === true || groups.includes('*') || groups.includes(group)),
      )
      .map((gateway) => {
        const refused = gateway.quarantined?.find(
          (each) => each.kind === kind && each.name === name,
        )
        const isBehind =
          (gateway.revision ?? 0) < revision || typeof gateway.otherCluster === 'string'
        const problem = refused
          ? `quarantined: ${refused.reason}`
          : isBehind
            ? 'has not applied this revision'
            : null
        return {
          name: gateway.name,
          problem: problem ?? (gateway.connected ? null : 'is not connected'),
        }
      })
    if (json.length === 0)
      return { json, text: `no gateway runs in the group ${groups.join(' or ')}\n` }
    const failing = json.flatMap((each) =>
      each.problem === null ? [] : [[each.name, each.problem]],
    )
    const summary = `${json.length - failing.length} of ${json.length} have revision ${revision}\n`
    return {
      json,
      text:
        summary +
        (failing.length === 0 ? '' : renderTable(['GATEWAY', 'PROBLEM'], failing, Infinity)),
    }
  },
}

const TARGETS: Section = {
  name: 'targets',
  title: 'Targets',
  async read({ client, kind, terminal, definition }) {
    if (!['Api', 'Upstream', 'Stream'].includes(kind)) return null
    const owners = new Set(listOwners(kind, definition))
    const found = selectTargets(await client.call(GATEWAYS.listTargets, {}), (owner) =>
      owners.has(owner),
    )
    const text =
      renderTargets(found, colours(terminal)) || 'no gateway has called or checked one yet\n'
    return { json: found, text }
  },
}

const PROBLEMS_OF_DEFINITION: Section = {
  name: 'problems',
  title: 'Problems',
  read: ({ client, terminal, kind, definition }) =>
    readProblems(client, terminal, listOwners(kind, definition)),
}

const CHANGES: Section = {
  name: 'history',
  title: 'Last changes',
  async read({ client, kind, definition: { name } }) {
    const history = await client.call(CONFIG.getHistory, {
      query: { kind, name, limit: CHANGES_SHOWN },
    })
    return {
      json: history.items,
      text: history.items.length === 0 ? 'none in the history\n' : historyTable(history),
    }
  },
}

/** `raftway describe`. */
export const DESCRIBE_COMMANDS = [
  defineCommand({
    usage: 'describe <kind> [name]',
    summary: 'Show a definition with its state, its traffic and its last changes',
    examples: [
      ['raftway describe api petstore', 'Do gateways serve it, and are its targets up?'],
      ['raftway describe consumer/alice', 'With its keys, and when each was last used'],
    ],
    positionals: {
      kind: { describe: 'api, upstream …, or KIND/NAME. Also gateway or service', required: true },
      name: { describe: 'the definition' },
    },
    options: { ...CONTROL_OPTION, ...OUTPUT_OPTION },
    run: async (args, terminal) => {
      const [word, given] = splitReference(args.kind, args.name)
      const listing = await findListing(word)
      if (listing !== undefined) {
        if (given === undefined) throw new UsageError(`specify a name, as in ${word}/NAME`)
        const query = { name: given, output: args.output === 'json' ? 'json' : 'wide' } as const
        await withClient(args, terminal, async (client) => {
          await showListing({ client, terminal }, listing, query)
          if (args.output === 'json') return
          const { plural } = listing
          const subject = `${plural.charAt(0).toUpperCase()}${plural.slice(1, -1)}/${given}`
          const { json, text } = await readProblems(client, terminal, [subject])
          if (json.length > 0) terminal.out(`\n${text}`)
        })
        return EXIT.ok
      }
      const { kind, name } = readReference(word, given)
      const { definition, sections } = await withClient(args, terminal, async (client) => {
        const found = await client.call(definitionContracts(kind).get, { params: { name } })
        return {
          definition: found,
          sections: await readSections({ client, terminal, kind, definition: found }),
        }
      })
      if (args.output === 'json') {
        printJson(terminal, {
          definition,
          ...Object.fromEntries(sections.map((each) => [each.name, each.json])),
        })
        return EXIT.ok
      }
      const { bold } = colours(terminal)
      const texts = sections.map(
        ({ title, text }) => `${bold(`${title}:`)}\n${text.replaceAll(/^(?=.)/gm, '  ')}`,
      )
      terminal.out([definitionYaml(definition), ...texts].join('\n'))
      return EXIT.ok
    },
  }),
]

async function readProblems(client: ControlClient, terminal: Terminal, about: readonly string[]) {
  const found = await client.call(PROBLEMS.listProblems, { query: { about: about.join() } })
  return { json: found.items, text: renderProblems(found, colours(terminal)) || 'none\n' }
}

/** The key of a definition, followed by those of the Upstreams and services whose targets it uses. */
function listOwners(kind: Kind, { name, spec: given }: DefinitionResponse): readonly string[] {
  if (kind !== 'Api' && kind !== 'Stream') return [`${kind}/${name}`]
  const spec = given as Partial<ApiSpec> // A Stream names its upstreams as an API does.
  const used = [spec, ...(spec.routes ?? [])]
    .flatMap((each) => listUpstreamLocations({ ...each, path: '/' }))
    .flatMap(({ upstream }) => {
      if (upstream === APP) return (spec.groups ?? ['default']).map((group) => `Service/${group}`)
      return typeof upstream === 'string' ? `Upstream/${upstream}` : []
    })
  return [...new Set([`${kind}/${name}`, ...used])]
}

/** A section that the token may not read, or that the nodes have switched off, says so. */
async function readSections(subject: Parameters<Section['read']>[0]) {
  const all = [
    PROBLEMS_OF_DEFINITION,
    STATUS,
    KEYS,
    SERVED_BY,
    TARGETS,
    ...(await loadServices()).findAll('describeSection'),
    CHANGES,
  ]
  const results = all.map(async (section) => {
    const result = await section.read(subject).catch((error: unknown) => {
      if (!(error instanceof ApiProblem)) throw error
      return { json: null, text: `not available: ${printable(error.message)}\n` }
    })
    return result === null ? [] : [{ name: section.name, title: section.title, ...result }]
  })
  return (await Promise.all(results)).flat()
}
