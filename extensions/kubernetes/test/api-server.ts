import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { networkInterfaces } from 'node:os'
import { resourcePath, RESOURCES, type KindName } from '../objects.ts'
import { KubernetesClient, readConnection } from '#extensions/discovery/kubernetes/client.ts'
import { FOLDER } from '#test/deploy/kubernetes/manifests.ts'
import { pasteWell, ROOT } from '#test/processes/command.ts'
import { manifestsOf, type Manifest } from './support.ts'

/** The API server refuses loopback addresses in EndpointSlices. Undefined if this machine has no other. */
export const ADDRESS = Object.values(networkInterfaces())
  .flat()
  .find((each) => each?.family === 'IPv4' && !each.internal)?.address

const PATHS: Readonly<Record<string, readonly [string, string]>> = {
  ...RESOURCES,
  EndpointSlice: ['discovery.k8s.io/v1', 'endpointslices'],
}

/** The test server `kubernetes`, with the custom resources that the controller reads. */
export class ApiServer {
  readonly client: KubernetesClient

  private constructor(client: KubernetesClient) {
    this.client = client
  }

  /** `info` is what the server prints when it is ready. */
  static async open({
    bin,
    kubeconfig = '',
    gatewayApi,
  }: Readonly<Record<string, string>>): Promise<ApiServer> {
    const kubectl = `${bin}/kubectl --kubeconfig ${kubeconfig} --cache-dir ${kubeconfig}.cache`
    const own = `${bin}/helm template raftway ${FOLDER}/chart --show-only templates/route-plugins.yaml`
    await pasteWell(
      `${own} | ${kubectl} apply --server-side -f - -f ${gatewayApi}/standard && ${kubectl} wait crd --all --for condition=Established --timeout 5m`,
      ROOT,
    )
    return new ApiServer(new KubernetesClient(await readConnection(kubeconfig, {})))
  }

  /** Applies YAML documents, which need no `apiVersion`. */
  async apply(text: string): Promise<void> {
    for (const manifest of manifestsOf(text)) {
      const body = { apiVersion: PATHS[manifest.kind]?.[0], ...manifest }
      await this.client.call('PATCH', `${this.#pathOf(manifest)}?fieldManager=test&force=true`, {
        body,
        type: 'application/apply-patch+yaml',
      })
    }
  }

  call(
    method: 'GET' | 'DELETE',
    kind: KindName,
    name: string,
    namespace = 'default',
    // oxlint-disable-next-line typescript/no-explicit-any -- each kind has its own shape
  ): Promise<any> {
    return this.client.call(method, this.#pathOf({ kind, metadata: { name, namespace } }))
  }

  /** Starts a backend that responds with its name, and publishes it as a Service in `default`. Returns a function that stops it. */
  async addService(name: string): Promise<() => void> {
    const server = createServer((_request, response) => response.end(name))
    await once(server.listen(0, ADDRESS), 'listening')
    await this.apply(`
{kind: Service, metadata: {name: ${name}, namespace: default}, spec: {ports: [{name: http, port: 80}]}}
---
kind: EndpointSlice
metadata: {name: ${name}, namespace: default, labels: {kubernetes.io/service-name: ${name}}}
addressType: IPv4
ports: [{name: http, port: ${(server.address() as AddressInfo).port}}]
endpoints: [{addresses: [${ADDRESS}], conditions: {ready: true}}]`)
    return () => server.close().closeAllConnections()
  }

  #pathOf({ kind, metadata }: Manifest): string {
    return resourcePath(PATHS[kind] ?? ['v1', kind], metadata)
  }
}

/** An HTTPRoute in `default` for one path. `more` continues its rule. */
export function routeText(
  name: string,
  { path = `/${name}`, service = 'web', more = '', parents = '[{name: edge}]' } = {},
): string {
  const rule = `{matches: [{path: {value: "${path}"}}], backendRefs: [{name: ${service}, port: 80}], ${more}}`
  return `{kind: HTTPRoute, metadata: {name: ${name}, namespace: default}, spec: {parentRefs: ${parents}, rules: [${rule}]}}`
}

/** A GatewayClass and a Gateway of it in `default`, both with this name, and with HTTP listeners on these ports. */
export function gatewayText(
  name: string,
  controllerName: string,
  ...ports: readonly number[]
): string {
  const listeners = ports.map((port) => `{name: p${port}, port: ${port}, protocol: HTTP}`)
  return `
{kind: GatewayClass, metadata: {name: ${name}}, spec: {controllerName: ${controllerName}}}
---
{kind: Gateway, metadata: {name: ${name}, namespace: default}, spec: {gatewayClassName: ${name}, listeners: [${listeners.join()}]}}`
}
