// No schemas here, so that gateways can load this file.
import { execFile } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { isIPv6 } from 'node:net'
import { dirname, resolve } from 'node:path'
import { promisify } from 'node:util'
import { Agent, request, type Dispatcher } from 'undici'
import { describeFileError } from '#shared/base/errors.ts'
import { asObject, tryParseJson } from '#shared/text/json.ts'

const ACCOUNT_FOLDER = '/var/run/secrets/kubernetes.io/serviceaccount'
const CALL_MS_MAX = 60_000
/** The kubelet replaces a token long before it expires. */
const TOKEN_KEPT_MS = 60_000

/** How to reach an API server. */
export type Connection = {
  readonly server: string
  /** The namespace of the pod or of the context. */
  readonly namespace: string
  readonly tls: {
    readonly ca?: string
    readonly cert?: string
    readonly key?: string
    readonly rejectUnauthorized?: boolean
    readonly servername?: string
  }
  /** Reads the bearer token. Null: there is none. */
  readonly readToken: () => Promise<string | null>
}

/** A response with a status of 300 or more, or an error event of a watch. */
export class KubernetesError extends Error {
  readonly status: number

  constructor(status: number, message: string) {
    super(message)
    this.status = status
  }
}

/** Whether an error is a response with one of these statuses. */
export function hasStatus(error: unknown, ...statuses: readonly number[]): boolean {
  return error instanceof KubernetesError && statuses.includes(error.status)
}

type Call = {
  readonly body?: object
  /** Default application/json. */
  readonly type?: string
  readonly signal?: AbortSignal | undefined
  /** Uses a new connection. When one has fallen silent, the idle ones are probably dead too. */
  readonly isFresh?: boolean
}

/** Calls the API server of a Kubernetes cluster. Close it, or the process will not exit. */
export class KubernetesClient {
  readonly namespace: string
  readonly #connection: Connection
  readonly #agent: Agent
  readonly #freshAgent: Agent
  #token: { readonly text: Promise<string | null>; readonly untilMs: number } | null = null

  constructor(connection: Connection) {
    this.namespace = connection.namespace
    this.#connection = connection
    // With HTTP/1.1, each watch has its own connection, and one that falls silent takes no others with it.
    const options = {
      connect: connection.tls,
      allowH2: false,
      bodyTimeout: 0,
      headersTimeout: CALL_MS_MAX,
    }
    this.#agent = new Agent(options)
    this.#freshAgent = new Agent({ ...options, pipelining: 0 })
  }

  /** Returns the parsed response, which the caller must trust. Rejects with KubernetesError, or with the error of the connection. */
  async call<T>(method: string, path: string, call: Call = {}): Promise<T> {
    const signal = AbortSignal.any([
      AbortSignal.timeout(CALL_MS_MAX),
      ...(call.signal ? [call.signal] : []),
    ])
    const body = await this.open(method, path, { ...call, signal })
    return (await body.json()) as T // The API server has validated it.
  }

  /** Like `call`, but returns the body as a stream, without a time limit. */
  async open(
    method: string,
    path: string,
    { body, type = 'application/json', signal, isFresh }: Call,
  ): Promise<Dispatcher.ResponseData['body']> {
    const token = await this.#readToken()
    const response = await request(`${this.#connection.server}${path}`, {
      dispatcher: isFresh ? this.#freshAgent : this.#agent,
      method,
      signal: signal ?? null,
      body: body === undefined ? null : JSON.stringify(body),
      headers: {
        accept: 'application/json',
        'user-agent': 'raftway',
        ...(body && { 'content-type': type }),
        ...(token !== null && { authorization: `Bearer ${token}` }),
      },
    })
    if (response.statusCode < 300) return response.body
    if (response.statusCode === 401) this.#token = null
    const { message } = asObject(tryParseJson(await response.body.text()))
    const reason = typeof message === 'string' ? message : `status ${response.statusCode}`
    throw new KubernetesError(response.statusCode, `${method} ${path.split('?', 1)[0]}: ${reason}`)
  }

  /** Calls in flight fail. */
  async close(): Promise<void> {
    await Promise.all([this.#agent.destroy(), this.#freshAgent.destroy()])
  }

  #readToken(): Promise<string | null> {
    if (this.#token === null || performance.now() > this.#token.untilMs) {
      const text = this.#connection.readToken()
      this.#token = { text, untilMs: performance.now() + TOKEN_KEPT_MS }
      text.catch(() => (this.#token = null))
    }
    return this.#token.text
  }
}

/** Reads the current context of a kubeconfig file, or with null the service account of this pod. Rejects with a message for operators. */
export async function readConnection(
  kubeconfig: string | null,
  env: Readonly<Record<string, string | undefined>>,
): Promise<Connection> {
  if (kubeconfig !== null) return readKubeconfig(kubeconfig)
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port = '443' } = env
  if (host === undefined)
    throw new Error(
      'this process does not run in a pod: specify the cluster with --kubeconfig FILE',
    )
  return {
    server: `https://${isIPv6(host) ? `[${host}]` : host}:${port}`,
    namespace: (await read(`${ACCOUNT_FOLDER}/namespace`)).trim(),
    tls: { ca: await read(`${ACCOUNT_FOLDER}/ca.crt`) },
    readToken: async () => (await read(`${ACCOUNT_FOLDER}/token`)).trim(),
  }
}

async function readKubeconfig(file: string): Promise<Connection> {
  const { parse } = await import('yaml')
  const config = asObject(parse(await read(file)))
  const named = (member: string, name: unknown) => {
    const found = [config[`${member}s`]]
      .flat()
      .map(asObject)
      .find((each) => each['name'] === name)
    return asObject(found?.[member])
  }
  const context = named('context', config['current-context'])
  const fields = {
    ...context,
    ...named('cluster', context['cluster']),
    ...named('user', context['user']),
  }
  const text = (name: string): string | undefined =>
    typeof fields[name] === 'string' ? fields[name] : undefined
  const fileOf = (name: string) => {
    const path = text(name)
    return path === undefined ? undefined : read(resolve(dirname(file), path))
  }
  const pem = async (name: string) =>
    (await fileOf(name)) ?? Buffer.from(text(`${name}-data`) ?? '', 'base64').toString()
  const server = text('server')
  if (server === undefined)
    throw new Error(
      `${file} has no current context with a server: run "kubectl config use-context NAME"`,
    )
  const given = {
    ca: await pem('certificate-authority'),
    cert: await pem('client-certificate'),
    key: await pem('client-key'),
    servername: text('tls-server-name'),
  }
  return {
    server: server.replace(/\/$/, ''),
    namespace: text('namespace') ?? 'default',
    tls: {
      ...Object.fromEntries(Object.entries(given).filter(([, value]) => value)),
      rejectUnauthorized: fields['insecure-skip-tls-verify'] !== true,
    },
    readToken: async () =>
      fields['exec']
        ? runPlugin(asObject(fields['exec']))
        : ((await fileOf('tokenFile'))?.trim() ?? text('token') ?? null),
  }
}

/** Runs a credential plugin, as the clusters of cloud providers require. */
async function runPlugin({
  command,
  args,
  env,
  apiVersion,
}: Readonly<Record<string, unknown>>): Promise<string> {
  const added = [env ?? []]
    .flat()
    .map(asObject)
    .map(({ name, value }) => [name, value])
  const KUBERNETES_EXEC_INFO = JSON.stringify({
    apiVersion,
    kind: 'ExecCredential',
    spec: { interactive: false },
  })
  const options = {
    env: { ...process.env, ...Object.fromEntries(added), KUBERNETES_EXEC_INFO },
    timeout: CALL_MS_MAX,
  }
  const { stdout } = await promisify(execFile)(
    String(command),
    [args ?? []].flat().map(String),
    options,
  )
  const { token } = asObject(asObject(tryParseJson(stdout))['status'])
  if (typeof token !== 'string')
    throw new Error(`the credential plugin ${String(command)} printed no token`)
  return token
}

function read(file: string): Promise<string> {
  return readFile(file, 'utf8').catch((error: unknown) => {
    throw new Error(`cannot read ${file}: ${describeFileError(error)}`)
  })
}
