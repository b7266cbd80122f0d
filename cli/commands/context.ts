import { text as readAll } from 'node:stream/consumers'
import { NODE } from '#shared/api/cluster.ts'
import { defineCommand, type Terminal } from '#shared/registry/command.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { ApiProblem, CommandFailure, UsageError } from '../command/failures.ts'
import { OUTPUT_OPTION, printable, printResult } from '../command/output.ts'
import { CONTROL_OPTION, withContext } from '../client/client-options.ts'
import { isUntrusted } from '../client/transport.ts'
import {
  allContexts,
  DEFAULT_CONTEXT,
  findContext,
  readContexts,
  readControlUrls,
  writeContexts,
  type Context,
  type Contexts,
} from '../contexts/context-file.ts'
import { renderTable } from '../render/table.ts'
import { checkedToken, readToken, TOKEN_OPTIONS } from '../token-option.ts'
import { readCaFile } from '../trust.ts'

const NAME = /^[A-Za-z0-9][\w.-]{0,252}$/

/** `raftway login`: verifies a token, and saves it in a context. */
export const LOGIN_COMMANDS = [
  defineCommand({
    usage: 'login [url]',
    summary: 'Save a cluster and its token as a context, and switch to it',
    examples: [
      ['raftway login https://10.0.0.1:7400 --name staging', 'Asks for the token'],
      [
        'raftway login https://10.0.1.1:7400,https://10.0.1.2:7400 --name production --token @admin.token',
        'Several nodes, and a token from a file',
      ],
      ['raftway login --name staging', 'Replace the token of a context'],
    ],
    positionals: { url: { describe: 'API URLs of the nodes, separated by commas' } },
    options: {
      name: { type: 'string', describe: 'name of the context; default the host of the first URL' },
      control: { type: 'string', describe: 'the URLs, if they are not given as an argument' },
      ca: CONTROL_OPTION.ca,
      ...TOKEN_OPTIONS,
      ...OUTPUT_OPTION,
    },
    run: async (asked, terminal) => {
      const before = await readContexts(terminal.env)
      // A variable must not redirect a context that is only getting a new token.
      const isRenewal = before.contexts.some(({ name }) => name === asked.name)
      const isInherited = isRenewal && asked.control === terminal.env['RAFTWAY_CONTROL']
      const target = buildContext(
        before,
        asked.url ?? (isInherited ? undefined : asked.control),
        asked.name,
      )
      const args = { ...asked, ...foreignCredentials(asked, target, terminal.env) }
      const identify = async (token: string | undefined): Promise<Caller | null> => {
        const credentials = { ca: args.ca, token, 'token-file': undefined }
        const session = await withContext(target, credentials, terminal, (client) =>
          client.call(NODE.getSession),
        )
        return session.caller
      }
      const given = (await readToken(args)) ?? undefined
      const token =
        given ?? ((await needsToken(identify)) ? await promptForToken(target, terminal) : undefined)
      const caller = await identify(token)
      if (caller === null)
        throw new CommandFailure(
          EXIT.denied,
          `${target.control} rejected the token; nothing was saved`,
        )
      const context = {
        ...target,
        token,
        ca: args.ca === undefined ? target.ca : await readCaFile(args.ca),
      }
      // Read again, because the prompt may have been open for a long time.
      const others = (await readContexts(terminal.env)).contexts.filter(
        ({ name }) => name !== context.name,
      )
      const path = await writeContexts(terminal.env, {
        current: context.name,
        contexts: [...others, context],
      })
      terminal.log(`context "${context.name}" is saved in ${path}, and is now the current one`)
      warnOfVariables(terminal)
      const { name, role } = caller
      const line = printable(`logged in to ${context.control} as ${name} (${role})`)
      return printResult(args, terminal, { ...shown(context), caller: { name, role } }, `${line}\n`)
    },
  }),
]

const NAME_ARGUMENT = {
  name: { describe: 'the context', required: true, completes: 'context' },
} as const

/** `raftway context`: lists, selects and deletes contexts. None of these contacts a cluster. */
export const CONTEXT_COMMANDS = [
  defineCommand({
    usage: 'context list',
    summary: 'List the contexts; * marks the current one',
    examples: [['raftway context list', 'Tokens are never shown']],
    positionals: {},
    options: OUTPUT_OPTION,
    run: async (args, terminal) => {
      const saved = await readContexts(terminal.env)
      const items = allContexts(saved).map((context) => ({
        ...shown(context),
        current: context.name === saved.current,
      }))
      const rows = items.map(({ name, control, hasToken, current }) => [
        `${current ? '*' : ' '} ${name}`,
        control,
        hasToken ? 'saved' : 'none',
      ])
      warnOfVariables(terminal)
      return printResult(args, terminal, { items }, renderTable(['  NAME', 'NODES', 'TOKEN'], rows))
    },
  }),
  defineCommand({
    usage: 'context current',
    summary: 'Print the name of the current context',
    examples: [['raftway context current', 'For a shell prompt']],
    positionals: {},
    options: OUTPUT_OPTION,
    run: async (args, terminal) => {
      const control = terminal.env['RAFTWAY_CONTROL']
      if (control) {
        terminal.log('RAFTWAY_CONTROL is set, so commands use no context')
        return printResult(args, terminal, shown({ name: '', control }), `${printable(control)}\n`)
      }
      const saved = await readContexts(terminal.env)
      const context = findContext(saved, terminal.env['RAFTWAY_CONTEXT'] || saved.current)
      return printResult(args, terminal, shown(context), `${context.name}\n`)
    },
  }),
  defineCommand({
    usage: 'context use <name>',
    summary: 'Send the following commands to the cluster of a context',
    examples: [
      ['raftway context use staging', 'In all shells of this user'],
      ['raftway context use default', 'Back to the node on this machine'],
    ],
    positionals: NAME_ARGUMENT,
    options: OUTPUT_OPTION,
    run: async (args, terminal) => {
      const saved = await readContexts(terminal.env)
      const context = findContext(saved, args.name)
      await writeContexts(terminal.env, { ...saved, current: context.name })
      warnOfVariables(terminal)
      const line = `switched to context "${context.name}" (${context.control})\n`
      return printResult(args, terminal, shown(context), line)
    },
  }),
  defineCommand({
    usage: 'context delete <name>',
    summary: 'Log out: delete a context and its saved token',
    examples: [['raftway context delete staging', 'The token stays valid until it is revoked']],
    positionals: NAME_ARGUMENT,
    options: OUTPUT_OPTION,
    run: async (args, terminal) => {
      const saved = await readContexts(terminal.env)
      const context = findContext(saved, args.name)
      if (context === DEFAULT_CONTEXT) throw new UsageError('the context "default" is built in')
      const current = saved.current === context.name ? DEFAULT_CONTEXT.name : saved.current
      const contexts = saved.contexts.filter((each) => each !== context)
      await writeContexts(terminal.env, { current, contexts })
      if (current !== saved.current) terminal.log(`the current context is now "${current}"`)
      return printResult(args, terminal, shown(context), `context "${context.name}" deleted\n`)
    },
  }),
]

type Caller = { readonly name: string; readonly role: string }

/** Returns the context to save, without a token. It keeps its authorities only if its nodes stay the same. */
function buildContext(
  saved: Contexts,
  urls: string | undefined,
  given: string | undefined,
): Context {
  const named = saved.contexts.find(({ name }) => name === given)
  const text = urls ?? named?.control
  if (text === undefined)
    throw new UsageError('specify the cluster: raftway login https://HOST:7400')
  const nodes = readControlUrls(text, 'the URL')
  const control = nodes.join(',')
  const name = given ?? new URL(nodes[0] ?? '').hostname
  if (!NAME.test(name) || name === DEFAULT_CONTEXT.name)
    throw new UsageError(
      `a context cannot be named "${name}": use --name with letters, digits, ".", "-" and "_", other than "default"`,
    )
  const old = saved.contexts.find((context) => context.name === name)
  if (old?.control === control) return { name, control, ca: old.ca }
  if (old === undefined || given !== undefined) return { name, control }
  throw new UsageError(`the context "${name}" is for ${old.control}: choose a name with --name`)
}

type Credentials = Readonly<Record<'ca' | 'token' | 'token-file', string | undefined>>

/** Returns, as undefined, the credentials that came from variables while RAFTWAY_CONTROL names another cluster. */
function foreignCredentials(
  given: Credentials,
  target: Context,
  env: Terminal['env'],
): Partial<Credentials> {
  const control = env['RAFTWAY_CONTROL']
  if (!control || readControlUrls(control, 'RAFTWAY_CONTROL').join(',') === target.control)
    return {}
  const own = (name: keyof Credentials, variable: string): string | undefined =>
    given[name] === env[variable] ? undefined : given[name]
  return {
    ca: own('ca', 'RAFTWAY_CA'),
    token: own('token', 'RAFTWAY_TOKEN'),
    'token-file': own('token-file', 'RAFTWAY_TOKEN_FILE'),
  }
}

async function needsToken(
  identify: (token: undefined) => Promise<Caller | null>,
): Promise<boolean> {
  try {
    return (await identify(undefined)) === null
  } catch (error) {
    // The token has the fingerprint with which the certificate is verified.
    if (error instanceof ApiProblem && isUntrusted(error.cause)) return true
    throw error
  }
}

async function promptForToken({ control }: Context, terminal: Terminal): Promise<string> {
  const typed =
    (await terminal.promptSecret(`Token for ${control}: `)) ?? (await readAll(terminal.stdin))
  if (typed.trim() !== '') return checkedToken(typed.trim(), 'the input')
  throw new UsageError(`${control} requires a token: type it, pipe it in, or use --token-file`)
}

function shown({ name, control, token }: Context): {
  name: string
  control: string
  hasToken: boolean
} {
  return { name, control, hasToken: token !== undefined }
}

function warnOfVariables(terminal: Terminal): void {
  for (const name of ['CONTROL', 'CONTEXT', 'TOKEN', 'TOKEN_FILE'].map((each) => `RAFTWAY_${each}`))
    if (terminal.env[name])
      terminal.log(`warning: ${name} is set, and overrides the current context`)
}
