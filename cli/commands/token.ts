import { randomBytes } from 'node:crypto'
import { CLUSTER } from '#shared/api/cluster.ts'
import type { DefinitionResponse } from '#shared/api/common.ts'
import { GATEWAYS, type Gateway } from '#shared/api/gateways.ts'
import { definitionContracts } from '#shared/api/definitions.ts'
import { ROLES, tokenSpecSchema, type TokenSpec } from '#shared/definitions/consumers/access.ts'
import { BOOTSTRAP_NAME } from '#shared/definitions/kinds.ts'
import {
  formatToken,
  hashOfSecret,
  TOKEN_SECRET_BYTES,
  type TokenLetter,
} from '#shared/callers/token-text.ts'
import { namesOfToken } from '#shared/callers/token-uses.ts'
import { readGroups } from '../consumers/options.ts'
import { ALL_GROUPS, DEFAULT_GROUP } from '#shared/base/groups.ts'
import { CONTROL_OPTION, withClient } from '../client/client-options.ts'
import type { ControlClient } from '../client/control-client.ts'
import { defineCommand, type Terminal } from '#shared/registry/command.ts'
import { EXIT, type ExitCode } from '#shared/registry/exit-codes.ts'
import { ApiProblem, CommandFailure, UsageError } from '../command/failures.ts'
import { readKind } from '../parse/kind-argument.ts'
import { printJson, OUTPUT_OPTION } from '../command/output.ts'
import { renderTable } from '../render/table.ts'
import { readDuration } from '../start/option-values.ts'
import { listAll } from '../definitions.ts'

const OPTIONS = { ...CONTROL_OPTION, ...OUTPUT_OPTION } as const

const CREATE = defineCommand({
  usage: 'token create',
  summary: 'Create a token and print it once; only its hash is stored',
  examples: [
    ['raftway token create --role editor --name ci', 'For a pipeline that pushes'],
    [
      'raftway token create --role viewer --kinds Api,Upstream --description "status page"',
      'For a viewer restricted to some kinds',
    ],
    ['raftway token create --role editor --team shop', 'For the definitions of one Team'],
    ['raftway token create --role node --founding > founding.token', 'For the first nodes'],
    ['raftway token create --role gateway --ttl 90d > gw1.token', 'For one gateway, in a file'],
    ["raftway token create --role gateway --names 'edge-*' > edge.token", 'For many gateways'],
    [
      "raftway token create --role gateway --groups shop --names 'shop-*' > shop.token",
      'For the sidecars of one application',
    ],
  ],
  positionals: {},
  options: {
    role: {
      type: 'string',
      choices: ROLES,
      describe: 'admin: everything; editor: read and write; viewer: read; gateway, node: join',
    },
    name: { type: 'string', describe: 'name of the token; default: generated from the role' },
    ttl: { type: 'string', describe: 'how long it is valid: 90d, 12h, 30m; default forever' },
    kinds: {
      type: 'string',
      describe: 'the only kinds that an editor may write or a viewer may read, separated by commas',
    },
    team: {
      type: 'string',
      describe:
        'the only Team whose definitions an editor or a viewer may see and write; default: all teams',
    },
    names: {
      type: 'string',
      describe:
        'names of the nodes or gateways that may use it, separated by commas; "*" matches any characters; default: the first one that joins',
    },
    groups: {
      type: 'list',
      describe:
        'gateway groups, separated by commas, that a gateway may join; default: the group "default"',
    },
    'max-uses': { type: 'number', describe: 'how many nodes or gateways may join with it' },
    description: { type: 'string', describe: 'who has the token, and why' },
    founding: {
      type: 'boolean',
      describe:
        'with --role node: for fresh nodes that form a cluster with TLS; works without a node',
    },
    ...OPTIONS,
  },
  run: async (args, terminal) => {
    const { role, team } = args
    if (role === undefined) throw new UsageError(`--role is required: ${ROLES.join(', ')}`)
    if (args.founding === true) {
      if (role !== 'node') throw new UsageError('--founding requires --role node')
      const { makeFoundingToken } = await import('#control-plane/cluster/founding-token.ts')
      return printToken(terminal, args.output, { token: await makeFoundingToken(), role })
    }
    const secret = randomBytes(TOKEN_SECRET_BYTES).toString('base64url')
    const name = args.name ?? `${role}-${randomBytes(4).toString('hex')}`
    const expiresAt =
      args.ttl === undefined
        ? undefined
        : new Date(Date.now() + readDuration('--ttl', args.ttl)).toISOString()
    const spec: TokenSpec = {
      role,
      hash: hashOfSecret(secret),
      lastFour: secret.slice(-4),
      expiresAt,
      kinds: args.kinds?.split(',').map((each) => readKind(each.trim())),
      team,
      names: args.names?.split(',').map((each) => each.trim()),
      groups: readGroups(args.groups),
      maxUses: args['max-uses'],
      description: args.description,
    }
    const { fingerprint, url } = await withClient(args, terminal, async (client) => {
      await create(client, name, spec)
      return { fingerprint: await fetchAuthorityFingerprint(client), url: client.url }
    })
    // With TLS, a gateway exchanges the token for its own certificate. Without TLS, it sends the token with every call.
    const mayEnrol = role === 'node' || (role === 'gateway' && fingerprint !== '')
    const letter: TokenLetter = mayEnrol ? 'j' : 't'
    const token = formatToken({ letter, name, secret, fingerprint })
    const more = { name, role, expiresAt: expiresAt ?? null }
    const exit = printToken(terminal, args.output, { token, ...more })
    if ((role === 'editor' || role === 'viewer') && team === undefined)
      terminal.log('this token covers all teams: --team NAME limits it to one')
    if (role === 'gateway' && args.output === 'text') terminal.log(startText(url, spec))
    return exit
  },
})

/** Shows how to start a gateway with a token. With several groups, it uses the first one. */
function startText(url: string, { groups: [group = DEFAULT_GROUP] = [] }: TokenSpec): string {
  const option = group === DEFAULT_GROUP ? '' : ` --group ${group === ALL_GROUPS ? 'NAME' : group}`
  return `to use it: raftway gateway start --control ${url}${option} --token-file FILE`
}

/** Prints a token as the only line on stdout, so that the output can go into a file. */
function printToken(
  terminal: Terminal,
  output: 'text' | 'json',
  made: { readonly token: string; readonly role: string; readonly name?: string },
): ExitCode {
  if (output === 'json') printJson(terminal, made)
  else {
    terminal.out(`${made.token}\n`)
    const name = made.name ?? 'for founding'
    terminal.log(`token ${name} (${made.role}): store it now, it cannot be shown again`)
  }
  return EXIT.ok
}

/** Returns the fingerprint by which the bearer recognizes the cluster. Empty without TLS. */
async function fetchAuthorityFingerprint(client: ControlClient): Promise<string> {
  try {
    const response = await client.call(CLUSTER.getAuthority)
    return response.fingerprint
  } catch (error) {
    if (error instanceof ApiProblem && NO_AUTHORITY.has(error.code)) return ''
    throw error
  }
}

/** Errors of nodes that have no cluster authority. */
const NO_AUTHORITY: ReadonlySet<string> = new Set(['CERTIFICATE_MISSING', 'UNKNOWN_CALL'])

async function create(client: ControlClient, name: string, spec: TokenSpec): Promise<void> {
  // Revocations outlive their token. A new token of the same name would be refused without a visible reason.
  const revocations = await listAll(client, 'Revocation', {})
  if (revocations.items.some((each) => formatMember(each, 'token') === name)) {
    const detail = `a token named ${name} was revoked earlier; choose another name`
    throw new CommandFailure(EXIT.conflict, detail)
  }
  try {
    await client.call(definitionContracts('Token').put, {
      params: { name },
      body: { spec },
      headers: { 'If-None-Match': '*' },
    })
  } catch (error) {
    if (!(error instanceof ApiProblem) || error.code !== 'REVISION_CONFLICT') throw error
    throw new CommandFailure(EXIT.conflict, `a token named ${name} already exists`, error)
  }
}

const LIST = defineCommand({
  usage: 'token list',
  summary: 'List tokens with their roles and states',
  examples: [
    ['raftway token list', 'Names, roles and expiry times; the tokens themselves are never shown'],
  ],
  positionals: {},
  options: OPTIONS,
  run: async (args, terminal) => {
    const { tokens, revoked } = await withClient(args, terminal, readTokens)
    const items = tokens.map((each) => ({
      name: each.name,
      state: tokenState(each, revoked, Date.now()),
      ...(each.spec as Readonly<Record<string, unknown>>),
      revision: each.revision,
    }))
    if (args.output === 'json') {
      const bootstrap = revoked.has('bootstrap') ? 'revoked' : 'good'
      printJson(terminal, { bootstrap, items })
      return EXIT.ok
    }
    const rows = tokens.map((each) => [
      each.name,
      formatMember(each, 'role'),
      tokenState(each, revoked, Date.now()),
      formatMember(each, 'expiresAt') || 'never',
      formatMember(each, 'lastFour'),
      describeSubjects(each),
      groupsText(each),
      formatMember(each, 'description'),
    ])
    const bootstrap = ['bootstrap', 'admin', revoked.has('bootstrap') ? 'revoked' : 'good', 'never']
    terminal.out(
      renderTable(
        ['NAME', 'ROLE', 'STATE', 'EXPIRES', 'LAST FOUR', 'FOR', 'GROUPS', 'DESCRIPTION'],
        [[...bootstrap, '', '', '', 'created by the first leader'], ...rows],
      ),
    )
    return EXIT.ok
  },
})

const REVOKE = defineCommand({
  usage: 'token revoke <name>',
  summary: 'Revoke a token immediately, on every node',
  examples: [
    ['raftway token revoke ci --reason "laptop lost"', 'Also closes its open watches'],
    ['raftway token revoke edge --dry-run', 'Which gateways would lose the control plane?'],
    ['raftway token revoke bootstrap', 'After creating another admin token'],
  ],
  positionals: { name: { describe: 'the token', required: true } },
  options: {
    reason: { type: 'string', describe: 'reason for the revocation, for the record' },
    'dry-run': { type: 'boolean', describe: 'only list the gateways that would lose access' },
    ...OPTIONS,
  },
  run: async (args, terminal) => {
    const { name, reason } = args
    const isDry = args['dry-run'] === true
    const spec = { token: name, ...(reason === undefined ? {} : { reason }) }
    const { answer: response, gateways } = await withClient(args, terminal, async (client) => {
      const token = name === BOOTSTRAP_NAME ? null : await find(client, name)
      // A caller who needs no token can always create another one.
      if (client.hasToken) await assertOtherAdmin(client, name)
      // Queried first, because these gateways disconnect a moment later.
      const { items } = await client.call(GATEWAYS.listGateways)
      const gateways = gatewaysWith(items, name, token)
      const response = await client.call(definitionContracts('Revocation').put, {
        params: { name },
        query: { dryRun: isDry },
        body: { spec },
      })
      return { answer: response, gateways }
    })
    if (args.output === 'json') {
      printJson(terminal, { ...response, gateways })
      return EXIT.ok
    }
    terminal.out(isDry ? `token ${name} would be revoked\n` : `token ${name} revoked\n`)
    if (gateways.length > 0) {
      terminal.out(`${isDry ? 'would cut off' : 'cut off'}: ${gateways.join(', ')}\n`)
      terminal.log(
        'they keep serving their current config; to reconnect one, give it another token',
      )
    }
    return EXIT.ok
  },
})

/** Lists all Tokens, and the names of the revoked ones. */
async function readTokens(client: ControlClient) {
  const { items: tokens } = await listAll(client, 'Token', {})
  const { items } = await listAll(client, 'Revocation', {})
  return { tokens, revoked: new Set(items.map((each) => formatMember(each, 'token'))) }
}

async function assertOtherAdmin(client: ControlClient, name: string): Promise<void> {
  const { tokens, revoked } = await readTokens(client)
  const made = tokens.filter(
    (each) =>
      formatMember(each, 'role') === 'admin' && tokenState(each, revoked, Date.now()) === 'good',
  )
  const admins = made.map((each) => each.name)
  if (!revoked.has(BOOTSTRAP_NAME)) admins.push(BOOTSTRAP_NAME)
  if (admins.join() !== name) return
  const text = `${name} is the last admin token: create another one first with raftway token create --role admin`
  throw new CommandFailure(EXIT.conflict, text)
}

/**
 * Returns the gateways that joined with a token and have not used another one since: connected ones, and those listed
 * in the token.
 */
function gatewaysWith(
  items: readonly Gateway[],
  name: string,
  token: DefinitionResponse | null,
): readonly string[] {
  const now = new Map(items.map((gateway) => [gateway.name, gateway.token ?? null]))
  const known = items.flatMap((gateway) => (gateway.token === name ? [gateway.name] : []))
  const spec = parseTokenSpec(token)
  const enrolled = spec?.role === 'gateway' ? (spec.enrolled ?? []).map((each) => each.name) : []
  const absent = enrolled.filter((gateway) => (now.get(gateway) ?? name) === name)
  return [...new Set([...known, ...absent])].sort()
}

async function find(client: ControlClient, name: string): Promise<DefinitionResponse> {
  try {
    return await client.call(definitionContracts('Token').get, { params: { name } })
  } catch (error) {
    if (!(error instanceof ApiProblem) || error.code !== 'DEFINITION_NOT_FOUND') throw error
    throw new CommandFailure(EXIT.notFound, `there is no token ${name}`, error)
  }
}

/** `raftway token …`: manages who may call the API. */
export const TOKEN_COMMANDS = [CREATE, LIST, REVOKE]

function tokenState(
  token: DefinitionResponse,
  revoked: ReadonlySet<string>,
  nowMs: number,
): 'good' | 'revoked' | 'expired' {
  if (revoked.has(token.name)) return 'revoked'
  const expiresAt = formatMember(token, 'expiresAt')
  return expiresAt !== '' && Date.parse(expiresAt) <= nowMs ? 'expired' : 'good'
}

function formatMember({ spec }: DefinitionResponse, member: string): string {
  if (spec === null || typeof spec !== 'object') return ''
  const value = (spec as Readonly<Record<string, unknown>>)[member]
  return typeof value === 'string' ? value : ''
}

/** Describes which nodes, gateways or definitions a token is for. Empty if it is for all. */
function describeSubjects(token: DefinitionResponse): string {
  const spec = parseTokenSpec(token)
  if (spec === null) return ''
  if (spec.role === 'node' || spec.role === 'gateway') return namesOfToken(spec)
  const { kinds = [], team } = spec
  return [kinds.join(', '), team === undefined ? '' : `team ${team}`].filter(Boolean).join(' of ')
}

/** Lists the groups that a token is limited to. Empty if it has no such limit. */
function groupsText(token: DefinitionResponse): string {
  const spec = parseTokenSpec(token)
  return spec?.groups?.join(', ') ?? (spec?.role === 'gateway' ? DEFAULT_GROUP : '')
}

/** Returns null if the node's version has tokens of another form. */
function parseTokenSpec(token: DefinitionResponse | null): TokenSpec | null {
  return tokenSpecSchema.safeParse(token?.spec).data ?? null
}
