import type { Directive } from './parse.ts'
import { expressionWords } from '../../parts/expression.ts'
import { within, type Scope } from './scope.ts'

/** The hosts that an nginx server name matches. `prefix` is `photos.*`. */
export type HostKey = {
  readonly type: 'exact' | 'below' | 'suffix' | 'prefix' | 'any' | 'expression'
  /** As in `hosts` of an API, except for prefixes. Empty for `any`. */
  readonly text: string
}

/** A `server` block. */
export type ServerBlock = {
  readonly directive: Directive
  readonly scope: Scope
  readonly ports: readonly Port[]
  readonly names: readonly HostKey[]
  /** As written: the first one is `$server_name`. */
  readonly firstName: string
}

export type Reach = 'loopback' | 'private' | 'public'

type Port = {
  readonly port: number
  readonly isTls: boolean
  readonly isDefault: boolean
  /** Who can connect to the address. */
  readonly reach: Reach
}

export const ANY: HostKey = { type: 'any', text: '' }

export function readServer(directive: Directive, outer: Scope | null): ServerBlock {
  const block = directive.block ?? []
  const listens = block.filter(({ name }) => name === 'listen')
  const names = block.filter(({ name }) => name === 'server_name').flatMap(({ args }) => args)
  const isTls = block.some(({ name, args }) => name === 'ssl' && args[0] === 'on')
  const ports = listens.flatMap(({ args }) => readListen(args, isTls))
  const isOnSocket = listens.some(({ args }) => args[0]?.startsWith('unix:'))
  const reach = isOnSocket ? 'loopback' : 'public'
  return {
    directive,
    scope: within(outer, block),
    ports: ports.length > 0 ? ports : [{ port: 80, isTls, isDefault: false, reach }],
    names: names.flatMap(hostKeys),
    firstName: names[0] ?? '',
  }
}

function readListen(
  [address = '', ...options]: readonly string[],
  isTls: boolean,
): readonly Port[] {
  if (address.startsWith('unix:') || options.includes('quic')) return []
  const [, host = '', port] = /^(?:(\[[^\]]*\]|[^:]*[^\d:][^:]*):?)?(\d+)?$/.exec(address) ?? []
  return [
    {
      port: Number(port ?? 80),
      isTls: isTls || options.includes('ssl'),
      isDefault: options.includes('default_server') || options.includes('default'),
      reach: classifyReach(host),
    },
  ]
}

/** Classifies an address or network. */
export function classifyReach(address: string): Reach {
  if (/^(?:127\.|localhost$|\[?::1\]?$)/.test(address)) return 'loopback'
  const isPrivate =
    /^(?:10\.|192\.168\.|172\.(?:1[6-9]|2\d|3[01])\.|100\.(?:6[4-9]|[7-9]\d|1[01]\d|12[0-7])\.|\[?f[cd]\w\w:)/i
  return isPrivate.test(address) ? 'private' : 'public'
}

/** `_` and similar names match no request. */
function hostKeys(name: string): readonly HostKey[] {
  const text = name.toLowerCase()
  if (name.startsWith('~')) {
    const words = expressionWords(name.slice(1))
    return words === null ? [{ type: 'expression', text: name.slice(1) }] : words.flatMap(hostKeys)
  }
  if (text.endsWith('.*')) return [{ type: 'prefix', text: text.slice(0, -1) }]
  const plain = text.replace(/^\*?\./, '')
  if (!/^[a-z0-9]([a-z0-9_-]*[a-z0-9])?(\.[a-z0-9_]([a-z0-9_-]*[a-z0-9_])?)*$/.test(plain))
    return []
  if (text.startsWith('*.')) return [{ type: 'below', text }]
  return [{ type: text.startsWith('.') ? 'suffix' : 'exact', text }]
}

/** Finds the server that nginx selects for a host on a port: the exact name, then the longest pattern, then the port's default. */
export function serverFor(
  key: HostKey,
  port: number,
  servers: readonly ServerBlock[],
): ServerBlock | undefined {
  const here = servers.filter(({ ports }) => ports.some((each) => each.port === port))
  const own = here.find(({ names }) => names.some((name) => isSameKey(name, key)))
  if (own !== undefined || here.length === 0) return own
  const fitting = here
    .flatMap((server) => server.names.map((name) => ({ server, name })))
    .filter(({ name }) => covers(name, key))
    .toSorted((a, b) => rank(b.name) - rank(a.name) || b.name.text.length - a.name.text.length)
  return fitting[0]?.server ?? findDefaultServer(port, here)
}

export function findDefaultServer(
  port: number,
  servers: readonly ServerBlock[],
): ServerBlock | undefined {
  const here = servers.filter(({ ports }) => ports.some((each) => each.port === port))
  return (
    here.find(({ ports }) => ports.some((each) => each.port === port && each.isDefault)) ?? here[0]
  )
}

export function isSameKey(a: HostKey, b: HostKey): boolean {
  return a.type === b.type && a.text === b.text
}

function rank({ type }: HostKey): number {
  return { exact: 4, suffix: 3, below: 3, prefix: 2, expression: 1, any: 0 }[type]
}

/** Whether a pattern matches every host of another key. */
export function covers(pattern: HostKey, key: HostKey): boolean {
  if (key.type === 'any' || key.type === 'expression') return false
  const name = key.text.replace(/^\*/, '')
  switch (pattern.type) {
    case 'below':
      return name.endsWith(pattern.text.slice(1)) && name !== pattern.text.slice(1)
    case 'suffix':
      return `.${name}`.endsWith(pattern.text)
    case 'prefix':
      return key.type !== 'below' && key.type !== 'suffix' && name.startsWith(pattern.text)
    default:
      return isSameKey(pattern, key)
  }
}
