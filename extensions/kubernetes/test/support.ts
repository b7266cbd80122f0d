import { parseAllDocuments } from 'yaml'
import { RESOURCES, type Objects } from '../objects.ts'
import { translateGateways } from '../translate/gateways.ts'
import { Output } from '../translate/output.ts'
import { parseDefinition, withRevision } from '#shared/definitions/parse.ts'
import { objectKey, type KubeObject } from '#extensions/discovery/kubernetes/informer.ts'
import { compileTable, type RoutingTable } from '#shared/routing/table.ts'

/** An object as it is written in a manifest. */
export type Manifest = KubeObject & { readonly kind: string; readonly [member: string]: unknown }

/** Parses YAML documents. */
export function manifestsOf(text: string): Manifest[] {
  return parseAllDocuments(text).map((document) => document.toJS() as Manifest)
}

/** Translates objects of the Gateway API. Earlier ones are older. */
export function translated(manifests: readonly Manifest[]): Output {
  const output = new Output()
  translateGateways(objectsOf(manifests), output)
  return output
}

/** The objects as informers hold them. Earlier ones are older. */
export function objectsOf(manifests: readonly Manifest[]): Objects {
  const aged = manifests.map((each, at) => ({
    ...each,
    metadata: { ...each.metadata, creationTimestamp: new Date(1_000 * at).toISOString() },
  }))
  const maps = Object.keys(RESOURCES).map((kind) => [
    kind,
    new Map(aged.filter((each) => each.kind === kind).map((each) => [objectKey(each), each])),
  ])
  return Object.fromEntries(maps) as Objects
}

/** Validates and compiles the definitions as a node does. Throws with their issues. */
export function tableOf({ definitions }: Output): RoutingTable {
  const valid = Array.from(definitions.values(), ({ kind, name, labels, spec }) => {
    const parsed = parseDefinition(JSON.parse(JSON.stringify({ kind, name, labels, spec })))
    if (!parsed.ok) throw new Error(`${name}: ${JSON.stringify(parsed.issues)}`)
    return withRevision(parsed.value, { revision: 1, createdRevision: 1 })
  })
  const compiled = compileTable(valid)
  if (!compiled.ok) throw new Error(JSON.stringify(compiled.issues))
  return compiled.table
}

/** A GatewayClass, a Gateway `edge` with an HTTP listener for all namespaces, and a Service `web`, in the namespace `shop`. */
export const BASE = manifestsOf(`
{kind: GatewayClass, metadata: {name: raftway}, spec: {controllerName: raftway.dev/gateway}}
---
kind: Gateway
metadata: {name: edge, namespace: shop}
spec:
  gatewayClassName: raftway
  listeners: [{name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]
---
{kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{name: http, port: 80}]}}`)
