import { readFileSync } from 'node:fs'
import { createSecureContext } from 'node:tls'
import { describeError } from '#shared/base/errors.ts'
import { parseRedisUrl } from '../redis/client/url.ts'
import { hostPortText, Invalid, parseHostPort } from '#shared/process/options.ts'
import { EtcdStore, type EtcdLocation } from './etcd.ts'
import type { Store } from './store.ts'

const ETCD_PORT_DEFAULT = 2379
const ETCD_FORM = 'etcd://[USER:PASSWORD@]HOST[:PORT][,HOST…]/PREFIX'
// `URL` cannot parse a list of hosts.
const ETCD_URL = /^etcd(s?):\/\/(?:([^/?#:]+):([^/?#]*)@)?([^/?#@]+)\/?([^?#]*)(?:\?([^#]*))?$/
const TLS_FILES = ['ca', 'cert', 'key']
/** Without braces, which would choose the slot in a Redis cluster. */
const PREFIX = /^(?=.{1,200}$)[\w.:-]+(\/[\w.:-]+)*\/?$/
const NO_PREFIX = new Invalid(
  'needs a prefix of letters, digits and "._:-/" after the address, such as /raftway',
)

/** Returns the store at a URL, without connecting. The reason of an Invalid never quotes the URL, which may have a password. */
export async function openStore(url: string): Promise<Store | Invalid> {
  if (url.startsWith('etcd')) {
    const location = parseEtcdUrl(url)
    return location instanceof Invalid ? location : new EtcdStore(location)
  }
  if (!url.startsWith('redis'))
    return new Invalid('must be etcd://HOST:PORT/PREFIX or redis://HOST:PORT/PREFIX')
  const location = parseRedisUrl(url, '/PREFIX')
  if (location instanceof Invalid) return location
  if (!PREFIX.test(location.path)) return NO_PREFIX
  const { RedisStore } = await import('./redis.ts')
  return new RedisStore(location, location.path.replace(/\/$/, ''))
}

function parseEtcdUrl(url: string): EtcdLocation | Invalid {
  const [, tls = '', name, password = '', list = '', path = '', query] = ETCD_URL.exec(url) ?? []
  const hosts = list
    .split(',')
    .map((host) => parseHostPort(host) ?? parseHostPort(`${host}:${ETCD_PORT_DEFAULT}`))
  if (!hosts.every((host) => host !== null))
    return new Invalid(`must be ${ETCD_FORM}, or etcds:// for TLS`)
  if (!PREFIX.test(path)) return NO_PREFIX
  const files = [...new URLSearchParams(query)]
  if (files.some(([parameter]) => tls === '' || !TLS_FILES.includes(parameter)))
    return new Invalid(`the only parameters are ${TLS_FILES.join(', ')}, and they need etcds://`)
  const readTls = () => {
    const pems = Object.fromEntries(files.map(([each, file]) => [each, readFileSync(file)]))
    return { secureContext: createSecureContext({ key: pems['cert'], ...pems }) }
  }
  try {
    if (tls !== '') readTls()
    return {
      hosts: hosts.map(hostPortText),
      prefix: path.replace(/\/$/, ''),
      login:
        name === undefined
          ? null
          : { name: decodeURIComponent(name), password: decodeURIComponent(password) },
      readTls: tls === '' ? null : readTls,
    }
  } catch (error) {
    return new Invalid(
      error instanceof URIError
        ? 'write "%" in the user or password as %25'
        : `the files of ${TLS_FILES.join(', ')} cannot be used: ${describeError(error)}`,
    )
  }
}
