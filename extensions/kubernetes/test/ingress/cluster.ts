// Objects for tests of Ingresses, and a worker that serves their translation, with echo servers in place of the pods.
import { request, type IncomingHttpHeaders } from 'node:http'
import { request as secureRequest } from 'node:https'
import { text } from 'node:stream/consumers'
import { afterAll, expect, onTestFinished } from 'vitest'
import { translateIngresses } from '../../ingress/ingresses.ts'
import { INGRESS_CONTROLLER, RESOURCES, type Objects } from '../../objects.ts'
import { Output, withoutUnusedSecrets } from '../../translate/output.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { parseDefinition, withRevision } from '#shared/definitions/parse.ts'
import { objectKey, type KubeObject } from '#extensions/discovery/kubernetes/informer.ts'
import { compileTable } from '#shared/routing/table.ts'
import { startImpatientWorker } from '#test/gateway/support/one-worker.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { TestAuthority, type Pair } from '#test/gateway/support/test-authority.ts'

export type Given = KubeObject & { readonly kind: string; readonly [member: string]: unknown }
export type Texts = Readonly<Record<string, string>>

const NGINX = 'nginx.ingress.kubernetes.io/'
const SERVICES = ['a', 'b', 'c']
export const authority = await TestAuthority.make('ingress')
let pods: readonly { readonly url: string }[] = []

/** Starts one server for each Service, until the end of the test file. `X-Seen` of a response has the headers of the request. */
export async function startPods(): Promise<typeof pods> {
  const started = await Promise.all(
    SERVICES.map((name) =>
      startTarget(({ method, url = '', headers }, response) => {
        response.setHeader('X-Seen', JSON.stringify({ ...headers, method, url }))
        response.setHeader('X-Powered-By', 'pod')
        if (url.startsWith('/auth'))
          response.writeHead(headers['cookie'] ? 200 : 401, {
            'X-User': String(headers['x-original-url']),
          })
        response.end([name, url, headers['x-user'] ?? []].flat().join(' '))
      }),
    ),
  )
  afterAll(() => Promise.all(started.map((pod) => pod.close())))
  pods = started
  return started
}

let created = 0

/** Each one is newer than the one before. A path is `HOST PATH TYPE SERVICE`, with `-` for any host. */
export function ingress(
  id: string,
  paths: readonly string[],
  annotations: Texts = {},
  spec: object = {},
): Given {
  const [name = '', namespace = 'shop'] = id.split('@')
  const rules = paths.map((line) => {
    const [host, path, pathType = 'Prefix', service = 'a'] = line.split(' ')
    return {
      host: host === '-' ? undefined : host,
      http: { paths: [{ path, pathType, backend: backend(service) }] },
    }
  })
  const full = Object.entries(annotations).map(([key, value]) => [
    key.includes('/') ? key : NGINX + key,
    value,
  ])
  const creationTimestamp = new Date(1_000 * created++).toISOString()
  return {
    kind: 'Ingress',
    metadata: { name, namespace, creationTimestamp, annotations: Object.fromEntries(full) },
    spec: { rules, ...spec },
  }
}

export function backend(service: string): object {
  const [name, port = '80'] = service.split(':')
  return { service: { name, port: /^\d/.test(port) ? { number: Number(port) } : { name: port } } }
}

export function ingressClass(
  name: string,
  annotations: Texts = {},
  controller = INGRESS_CONTROLLER,
): Given {
  return { kind: 'IngressClass', metadata: { name, annotations }, spec: { controller } }
}

export async function tlsSecret(name: string, ...hosts: readonly string[]): Promise<Given> {
  const { certificate, key } = await authority.issue(hosts)
  return {
    kind: 'Secret',
    metadata: { name, namespace: 'shop' },
    data: { 'tls.crt': btoa(certificate), 'tls.key': btoa(key) },
  }
}

/** `id` is `NAME` or `NAME@NAMESPACE`. */
export function dataObject(kind: 'Secret' | 'ConfigMap', id: string, values: Texts): Given {
  const [name = '', namespace = 'shop'] = id.split('@')
  const encoded = Object.entries(values).map(([key, value]) => [key, btoa(value)])
  return {
    kind,
    metadata: { name, namespace },
    data: kind === 'Secret' ? Object.fromEntries(encoded) : values,
  }
}

const CLUSTER: readonly Given[] = [
  ingressClass('raftway', { 'ingressclass.kubernetes.io/is-default-class': 'true' }),
  ...['shop', 'other'].flatMap((namespace) =>
    SERVICES.map((name) => ({
      kind: 'Service',
      metadata: { name, namespace },
      spec: { ports: [{ name: 'web', port: 80 }] },
    })),
  ),
]

export function translate(...given: readonly Given[]) {
  const all = [
    ...given.toReversed(),
    ...CLUSTER.filter(
      (each) => !given.some((own) => own.kind === each.kind && objectKey(own) === objectKey(each)),
    ),
  ]
  const maps = Object.keys(RESOURCES).map((kind) => [
    kind,
    new Map(all.filter((each) => each.kind === kind).map((each) => [objectKey(each), each])),
  ])
  const output = new Output()
  translateIngresses(Object.fromEntries(maps) as Objects, output)
  const definitions = Array.from(
    withoutUnusedSecrets(output.definitions).values(),
    ({ kind, name, labels, spec }) => {
      const parsed = parseDefinition(JSON.parse(JSON.stringify({ kind, name, labels, spec })))
      if (!parsed.ok) throw new Error(JSON.stringify(parsed.issues))
      return parsed.value
    },
  )
  const compiled = compileTable(
    definitions.map((each) => withRevision(each, { revision: 1, createdRevision: 1 })),
  )
  expect(compiled.ok ? [] : compiled.issues).toEqual([])
  const events = output.events.map(({ object, reason }) => `${object.metadata.name} ${reason}`)
  return { output, definitions, events, compiled }
}

function withTargets(definition: DefinitionInput): DefinitionInput {
  if (definition.kind !== 'Upstream') return definition
  const { discover, ...spec } = definition.spec
  const url = pods[SERVICES.indexOf(discover?.kubernetes?.service ?? '')]?.url ?? ''
  return { ...definition, spec: { ...spec, targets: [{ url }] } }
}

export async function serve(...given: readonly Given[]) {
  const { definitions, events } = translate(...given)
  const served = definitions.filter(({ kind }) => kind !== 'Listener' && kind !== 'Stream')
  const worker = await startImpatientWorker({ https: {} }, ...served.map(withTargets))
  onTestFinished(() => worker.stop())
  /** `address` is `HOST/PATH`, or a URL with https. `client` is the client certificate. */
  const send = (address: string, headers: Texts = {}, body?: string, client?: Pair) =>
    new Promise<{ readonly summary: string; readonly headers: IncomingHttpHeaders }>(
      (resolve, reject) => {
        const [, https, host, path] = /^(https:\/\/)?([^/]+)(.*)$/.exec(address) ?? []
        const options = {
          host: '127.0.0.1',
          port: https ? worker.httpsPort : worker.port,
          path,
          agent: false,
          method: body ? 'POST' : 'GET',
          headers: { host, ...headers },
          ca: authority.pem,
          cert: client?.certificate,
          key: client?.key,
        }
        ;(https ? secureRequest : request)(options, (response) => {
          const { statusCode, headers: got } = response
          const other = [statusCode, got.location?.replace(`:${worker.httpsPort}`, '') ?? []]
            .flat()
            .join(' ')
          text(response).then(
            (echo) => resolve({ summary: statusCode === 200 ? echo : other, headers: got }),
            reject,
          )
        })
          .on('error', reject)
          .end(body)
      },
    )
  /** The method, the URL and the headers that a pod has received. */
  const seen = async (...args: Parameters<typeof send>): Promise<Texts> =>
    JSON.parse(String((await send(...args)).headers['x-seen'] ?? '{}'))
  const get = async (...args: Parameters<typeof send>) => (await send(...args)).summary
  /** Expects `SERVICE PATH`, or a status and a location, for each address. */
  const expectResponses = async (expected: Texts) => {
    const got: Record<string, string> = {}
    for (const address of Object.keys(expected)) got[address] = await get(address)
    expect(got).toEqual(expected)
  }
  return { definitions, events, worker, seen, send, get, expectResponses }
}
