// Reads the plain YAML of deploy/kubernetes/ for tests.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseAllDocuments } from 'yaml'

export const FOLDER = join(import.meta.dirname, '../../../deploy/kubernetes')
export const FILES = [
  'raftway.yaml',
  'gateway-daemonset.yaml',
  'mesh.yaml',
  'sidecar.yaml',
  'sidecar-standalone.yaml',
] as const

type Container = {
  readonly name: string
  readonly args?: readonly string[]
  readonly env?: readonly object[]
}
export type Resource = {
  readonly kind: string
  readonly metadata: { readonly name: string }
  readonly data?: Readonly<Record<string, string>>
  readonly spec?: {
    readonly template?: {
      readonly spec: {
        readonly terminationGracePeriodSeconds: number
        readonly containers: readonly Container[]
        readonly initContainers?: readonly Container[]
      }
    }
  }
}

/** The objects in a file, followed by those in the controller's gateway template. */
export function resourcesOf(file: (typeof FILES)[number]): readonly Resource[] {
  return parseResources(readFileSync(join(FOLDER, file), 'utf8'))
}

/** Like `resourcesOf`, for rendered text. In the template, the name is `from-template`. */
export function parseResources(text: string): readonly Resource[] {
  const resources = parseAllDocuments(text).flatMap(
    (each) => (each.toJS() as Resource | null) ?? [],
  )
  const templates = resources.flatMap(({ data }) => data?.['gateway.yaml'] ?? [])
  const filled = templates.map((each) => each.replaceAll(/__NAME__|__GROUP__/g, 'from-template'))
  return [...resources, ...filled.flatMap(parseResources)]
}

/** The command line of a container, without the variables of its pod. */
export function argumentsOf(
  resource: Resource | undefined,
  variables: Readonly<Record<string, string>>,
): readonly string[] {
  const pod = resource?.spec?.template?.spec
  const [container] = [...(pod?.initContainers ?? []), ...(pod?.containers ?? [])]
  return (container?.args ?? []).map((word) =>
    word.replaceAll(/\$\((\w+)\)/g, (text, name: string) => variables[name] ?? text),
  )
}
