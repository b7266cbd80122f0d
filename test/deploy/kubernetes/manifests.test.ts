// Goal: Kubernetes accepts the manifests, and `raftway` accepts the command lines in them. Method: the schemas of
// Kubernetes (from the package kubernetes-validate), and our own parser.
// @module-tag slow
import { execFileSync, spawnSync } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { parse, parseAllDocuments } from 'yaml'
import { describeGroups, loadCommands } from '#cli/parse/command-tree.ts'
import { parseArguments } from '#cli/parse/parser.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'
import { pathOf } from '../../programs.ts'
import { needs } from '../../skips/needs.ts'
import { temporaryFolder } from '../../kit/folders.ts'
import { argumentsOf, FILES, FOLDER, parseResources, resourcesOf } from './manifests.ts'

const VERSIONS = ['1.33', '1.35', '1.37']

/** Renders the chart as the release `edge`, with arguments of `--set`. */
function render(...values: readonly string[]): string {
  const args = [
    'template',
    'edge',
    join(FOLDER, 'chart'),
    ...values.flatMap((each) => ['--set', each]),
  ]
  return execFileSync(pathOf('helm'), args, { encoding: 'utf8', stdio: 'pipe' })
}

test.each(VERSIONS)(
  'Kubernetes %s recognizes every field',
  needs('kubernetes-validate'),
  (version) => {
    const files = FILES.map((file) => join(FOLDER, file))
    const { status, stdout, stderr } = spawnSync(
      pathOf('kubernetes-validate'),
      ['--strict', '-k', version, ...files],
      { encoding: 'utf8' },
    )
    expect({ status, stdout, stderr }).toMatchObject({ status: 0 })
  },
)

test.each(FILES)('%s starts raftway with valid options', async (file) => {
  const lines = resourcesOf(file)
    .map((resource) =>
      argumentsOf(resource, { POD_NAME: 'raftway-0', NAMESPACE: 'raftway', FOUNDERS: '3' }),
    )
    .filter((words) => words.length > 0)
  expect(lines.length).toBeGreaterThan(0)
  const commands = await loadCommands(undefined)
  const tree = { commands, groups: describeGroups(commands), version: '' }
  for (const argv of lines)
    expect(await parseArguments({ argv, env: {} }, tree)).toMatchObject({ type: 'run' })
})

test('the definitions of the sidecars are valid', async () => {
  const apis = parseAllDocuments(await readFile(join(FOLDER, 'sidecar-apis.yaml'), 'utf8'))
  expect(apis.map((api) => parseDefinition(api.toJS()).ok)).toEqual([true, true, true, true])
  const texts = resourcesOf('sidecar-standalone.yaml').flatMap(({ data }) =>
    Object.values(data ?? {}),
  )
  expect(texts).toHaveLength(1)
  for (const text of texts) expect(parseDefinition(parse(text))).toMatchObject({ ok: true })
})

test('only nodes get the seal key', () => {
  const containers = (['raftway.yaml', 'gateway-daemonset.yaml'] as const)
    .flatMap((file) => resourcesOf(file))
    .flatMap(({ spec }) => spec?.template?.spec.containers ?? [])
  expect(containers).toHaveLength(6)
  const valueFrom = { secretKeyRef: { name: 'raftway-seal', key: 'key' } }
  const withKey = containers.filter(({ env }) => JSON.stringify(env).includes('SEAL'))
  expect(withKey.map(({ args }) => args?.[0])).toEqual(['server'])
  expect(withKey[0]?.env).toContainEqual({ name: 'RAFTWAY_SEAL_KEY', valueFrom })
})

test.each(['raftway-gateway', 'from-template'])(
  'the termination grace period of %s is longer than the shutdown of its gateway',
  (name) => {
    const gateway = resourcesOf('raftway.yaml').find(
      ({ kind, metadata }) => kind === 'Deployment' && metadata.name === name,
    )
    const option = (flag: string): number =>
      Number.parseInt(
        argumentsOf(gateway, {})
          .find((word) => word.startsWith(flag))
          ?.split('=')[1] ?? '',
        10,
      )
    const ownMs = 1_000 * (option('--stop-delay') + option('--drain'))
    const pod = gateway?.spec?.template?.spec
    expect(1_000 * (pod?.terminationGracePeriodSeconds ?? 0)).toBeGreaterThan(ownMs)
  },
)

test(
  'the plain YAML matches the rendered chart (deploy/kubernetes/render.sh)',
  needs('helm'),
  async () => {
    const folder = temporaryFolder()
    const PATH = `${dirname(pathOf('helm'))}:${process.env['PATH']}`
    execFileSync(join(FOLDER, 'render.sh'), [folder], { env: { ...process.env, PATH } })
    for (const file of ['raftway.yaml', 'gateway-daemonset.yaml', 'gateway-class.yaml'])
      expect(await readFile(join(folder, file), 'utf8')).toBe(
        await readFile(join(FOLDER, file), 'utf8'),
      )
  },
)

test('the number of nodes is in no pod template, so scaling restarts no pod', needs('helm'), () => {
  const templatesOf = (replicas: number): unknown[] =>
    parseResources(render(`nodes.replicas=${replicas}`)).flatMap(({ kind, spec }) =>
      kind === 'Job' ? [] : (spec?.template ?? []),
    )
  const templates = templatesOf(3)
  expect(templates).toHaveLength(4)
  for (const replicas of [0, 1, 5]) expect(templatesOf(replicas)).toEqual(templates)
})

test('scaling deletes no volume', () => {
  expect(resourcesOf('raftway.yaml').find(({ kind }) => kind === 'StatefulSet')).toMatchObject({
    spec: { persistentVolumeClaimRetentionPolicy: { whenScaled: 'Retain', whenDeleted: 'Retain' } },
  })
})

test('the chart is valid with every value overridden', needs('helm'), () => {
  const values = [
    'nodes.replicas=5,nodes.storageClass=fast,nodes.options={--analytics=on}',
    'gateways.group=public,gateways.service=LoadBalancer,gateways.options={--workers=2}',
    'imagePullSecrets[0].name=registry,env[0].name=A,volumes[0].name=v,volumeMounts[0].name=v',
    'controller.addressPool={192.0.2.0/28,192.0.2.64/28}',
    ...['nodes', 'gateways', 'controller', 'controller.gateways'].map(
      (each) => `${each}.nodeSelector.pool=edge,${each}.tolerations[0].key=edge`,
    ),
    ...['gateways', 'controller.gateways'].map(
      (each) =>
        `${each}.autoscaling.enabled=true,${each}.externalTrafficPolicy=Local,${each}.serviceAnnotations.a=b`,
    ),
    'serviceMonitor=true,networkPolicy=false',
  ]
  const settings = values.flatMap((value) => ['--set', value])
  execFileSync(pathOf('helm'), ['lint', '--strict', join(FOLDER, 'chart'), ...settings])
  const yaml = render(...values)
  expect(yaml).toContain('--group=public')
  expect(yaml).toContain('founders: "5"')
  expect(yaml).toContain('https://edge-4.edge-nodes.default.svc:7400')
  expect(yaml.match(/^kind: ServiceMonitor$/gm)).toHaveLength(3)
  expect(yaml).not.toContain('kind: NetworkPolicy')
  expect(yaml).toContain('--address-pool=192.0.2.0/28,192.0.2.64/28')
  const resources = parseResources(yaml)
  const pods = resources.flatMap(({ spec }) => spec?.template?.spec ?? [])
  expect(pods).toHaveLength(5)
  for (const pod of pods)
    expect(pod).toMatchObject({
      imagePullSecrets: [{ name: 'registry' }],
      nodeSelector: { pool: 'edge' },
      tolerations: [{ key: 'edge' }],
      volumes: expect.arrayContaining([{ name: 'v' }]),
      containers: [
        {
          env: expect.arrayContaining([{ name: 'A' }]),
          volumeMounts: expect.arrayContaining([{ name: 'v' }]),
        },
      ],
    })
  for (const name of ['edge-gateway', 'from-template']) {
    const find = (kind: string) =>
      resources.find((each) => each.kind === kind && each.metadata.name === name)
    expect(find('Deployment')).not.toHaveProperty('spec.replicas')
    expect(find('HorizontalPodAutoscaler')).toMatchObject({ spec: { minReplicas: 2 } })
    expect(find('Service')).toMatchObject({
      metadata: { annotations: { a: 'b' } },
      spec: { type: 'LoadBalancer', externalTrafficPolicy: 'Local' },
    })
  }
})

test(
  'an unknown value is rejected, and disabled components leave nothing behind',
  needs('helm'),
  () => {
    expect(() => render('gateways.replica=3')).toThrow('replica')
    const kinds = parseResources(render('gateways.enabled=false,controller.enabled=false')).map(
      ({ kind }) => kind,
    )
    expect(kinds.filter((kind) => /Deployment|Cluster|Class|Custom/.test(kind))).toEqual([])
  },
)

test.each([
  ['raftway-gateway', 8080, 8082],
  ['raftway-managed-gateway', 18_999, 19_002],
])('the network policy %s opens the status port only to admin pods', (name, below, above) => {
  const policy = resourcesOf('raftway.yaml').find(
    ({ kind, metadata }) => kind === 'NetworkPolicy' && metadata.name === name,
  )
  const from = [{ podSelector: { matchLabels: { 'raftway.dev/admin': 'true' } } }]
  const ports = [
    { port: 1, endPort: below },
    { port: above, endPort: 65_535 },
  ]
  expect(policy).toMatchObject({
    spec: { ingress: [{ ports }, { from, ports: [{ port: 'status' }] }] },
  })
})
