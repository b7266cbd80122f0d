// Goal: scaling and lost disks destroy neither data nor traffic on Kubernetes. Method: the chart and the image on a real
// cluster with one machine. The tests share one installation, and run from the least to the most destructive.
// To save a minute: TEST_PACKAGES=DIR has a finished image.
// @module-tag packages
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { blocksOf } from '../../pages.ts'
import { sharedServer } from '../../servers/shared-server.ts'
import { needs } from '../../skips/needs.ts'
import { temporaryFolder } from '../../kit/folders.ts'
import {
  IMAGE,
  importImage,
  installChart,
  kubernetesOf,
  SHOW_PODS,
  type Kubernetes,
} from './installation.ts'
import { FOLDER } from './manifests.ts'

const NODES = '-l app.kubernetes.io/component=node'
const API = `{"kind":"Api","name":"a","spec":{"routes":[{"path":"/"}],"plugins":{"reply":{"status":200,"body":"BODY"}}}}`

const server = sharedServer('kubernetes-node')
let dir = ''
let cluster: Kubernetes
let adminToken = ''

/** Runs a shell command in which `kubectl` and `helm` reach the cluster. */
function shell(line: string): Promise<string> {
  return cluster.shell(line)
}

/** Repeats a check until it passes. If it never does, the error shows the pods and their logs. */
async function eventually(check: () => Promise<void>): Promise<void> {
  await vi.waitFor(check, { timeout: 180_000, interval: 1_000 }).catch(async (cause: unknown) => {
    throw new Error(await shell(`${SHOW_PODS} || true`), { cause })
  })
}

/** Runs `raftway` in the first node's pod. */
function raftway(line: string, input = ''): Promise<string> {
  const options = `--control https://127.0.0.1:7400 --token ${adminToken}`
  return shell(`echo '${input}' | kubectl exec -i raftway-0 -- /usr/bin/raftway ${line} ${options}`)
}

async function clusterState(): Promise<{ clusterId: string; voters: readonly string[] }> {
  const { clusterId, members } = JSON.parse(await raftway('cluster status -o json')) as {
    clusterId: string
    members: readonly { name: string; role: string }[]
  }
  const voters = members.filter(({ role }) => role === 'voter').map(({ name }) => name)
  return { clusterId, voters: voters.toSorted() }
}

async function columnOf(resources: string, path: string): Promise<readonly string[]> {
  const text = await shell(`kubectl get ${resources} -o 'jsonpath={.items[*]${path}}'`)
  return text.split(' ').filter((word) => word.trim() !== '')
}

/** Waits until exactly `count` node pods exist, and all are ready. */
async function nodesReady(count: number): Promise<void> {
  const readiness = () => columnOf(`pods ${NODES}`, '.status.containerStatuses[0].ready')
  await eventually(async () =>
    expect(await readiness()).toEqual(Array.from({ length: count }, () => 'true')),
  )
}

async function hasVoters(count: number): Promise<void> {
  await nodesReady(count)
  const voters = Array.from({ length: count }, (_, ordinal) => `raftway-${ordinal}`)
  await eventually(async () => expect(await clusterState()).toMatchObject({ voters }))
}

async function scale(count: number): Promise<void> {
  await shell(`kubectl scale statefulset raftway --replicas=${count}`)
  await nodesReady(count)
}

async function upgrade(count: number): Promise<void> {
  const values = `--reuse-values --force-conflicts --set nodes.replicas=${count}`
  await shell(`helm upgrade raftway ${FOLDER}/chart ${values} --wait --wait-for-jobs --timeout 10m`)
  await hasVoters(count)
}

async function secretOf(name: string, key = 'token'): Promise<string> {
  return atob(await shell(`kubectl get secret raftway-${name} -o jsonpath={.data.${key}}`))
}

function allSecrets(): Promise<readonly string[]> {
  const tokens = ['founding', 'admin', 'gateway', 'controller'].map((name) => secretOf(name))
  return Promise.all([...tokens, secretOf('seal', 'key')])
}

/** Types the block of docs/operate/kubernetes.md that contains `part`, after `adapt` has changed it. */
async function typeBlock(part: string, adapt = (text: string) => text): Promise<void> {
  const block = blocksOf('docs/operate/kubernetes.md').find(({ text }) => text.includes(part))
  const options = `--control https://127.0.0.1:7400 --token ${adminToken}`
  const inPod = `raftway() { kubectl exec -i raftway-0 -- /usr/bin/raftway "$@" ${options}; }`
  const commands = adapt(block?.text ?? 'false').replaceAll('-n raftway ', '')
  await shell(`set -e; exec </dev/null; ${inPod}\n${commands}`)
}

async function served(): Promise<string> {
  const address = '$(kubectl get service raftway-gateway -o jsonpath={.spec.clusterIP})'
  return shell(`${cluster.enter} curl -sS --noproxy '*' --max-time 20 http://${address}/`)
}

/** Proves that the cluster accepts writes, and that the gateway follows it. */
async function expectChangeServed(body: string): Promise<void> {
  await raftway('apply -f -', API.replace('BODY', body))
  await eventually(async () => expect(await served()).toBe(body))
}

/** Types the commands of the documentation, with images that exist here, and applications that are slow to start. */
async function installSidecars(): Promise<void> {
  const manifest = (await readFile(join(FOLDER, 'sidecar.yaml'), 'utf8'))
    .replaceAll('raftway:0.1.0', IMAGE)
    .replaceAll('busybox:1.37', 'localhost/busybox:1')
    .replaceAll('raftway-nodes.raftway.svc', 'raftway-nodes.default.svc')
    .replaceAll("'httpd ", "'sleep 15; httpd ")
  await mkdir(join(dir, 'deploy/kubernetes'), { recursive: true })
  await writeFile(join(dir, 'deploy/kubernetes/sidecar.yaml'), manifest)
  await typeBlock('sidecar.yaml', (text) =>
    text.replace('deploy/kubernetes/sidecar-apis.yaml', `- < ${FOLDER}/sidecar-apis.yaml`),
  )
}

/** A curl command for a Service of sidecar.yaml. */
async function curlOf(service: string, path: string): Promise<string> {
  const address = await shell(
    `kubectl -n store get service ${service} -o jsonpath={.spec.clusterIP}`,
  )
  return `${cluster.enter} curl -s --noproxy '*' --max-time 20 'http://${address}${path}'`
}

/** Sends requests while `work` runs: through the public gateway, which keeps its connections, and on a new connection each. */
async function statusesDuring(work: () => Promise<void>): Promise<readonly string[]> {
  const curls = [await curlOf('public', '/shop/?[1-20]'), await curlOf('shop', '/')]
  const loads = curls.map((curl) =>
    shell(
      `until [ -e done ]; do ${curl} --rate 100/s -o /dev/null -w '%{http_code}\\n' || true; done`,
    ),
  )
  try {
    await work()
  } finally {
    await writeFile(join(dir, 'done'), '')
  }
  return (await Promise.all(loads)).flatMap((text) => text.trim().split('\n'))
}

describe(
  'the chart',
  { ...needs('root', 'buildah', 'mmdebstrap', 'curl'), timeout: 900_000 },
  () => {
    beforeAll(async () => {
      const info = server.info()
      if (info === null) return
      dir = temporaryFolder()
      cluster = kubernetesOf(info, dir)
      await importImage(cluster)
      // The controller's pods would disturb the counts. extensions/kubernetes/test/ runs them.
      await installChart(cluster, { settings: ['controller.replicas=0'] })
      adminToken = await secretOf('admin')
      await expectChangeServed('first')
    }, 900_000)

    beforeEach((context) => void server.of(context))

    test('no secret is in a log or in the release, and an upgrade keeps them all', async () => {
      const secrets = await allSecrets()
      const logs = 'kubectl logs -l app.kubernetes.io/name=raftway --tail=-1'
      const shown = await shell(`${logs}; helm get all raftway`)
      expect(shown).toContain('created the Secret raftway-admin')
      expect(secrets.filter((secret) => shown.includes(secret))).toEqual([])
      await upgrade(3)
      expect(await allSecrets()).toEqual(secrets)
    })

    test('sidecar.yaml serves each group its own APIs, and a rolling update loses no request', async () => {
      onTestFinished(async () => void (await shell('kubectl delete namespace store')), 300_000)
      await installSidecars()
      const get = async (service: string, path: string) => shell(await curlOf(service, path))
      await eventually(async () => {
        expect(await get('shop', '/')).toBe('hello from shop\n')
        expect(await get('cart', '/')).toBe('hello from cart\n')
        expect(await get('public', '/shop/')).toBe('hello from shop\n')
        expect(await get('internal', '/cart/')).toBe('hello from cart\n')
      })
      expect(await get('public', '/cart/')).toContain('NOT_FOUND')
      const replaced = "pods -n store -l 'app in (shop,public)'"
      const before = await columnOf(replaced, '.metadata.name')
      const statuses = await statusesDuring(async () => {
        await shell('kubectl -n store rollout restart deployment shop public')
        await eventually(async () => {
          const pods = await columnOf(replaced, '.metadata.name')
          expect(pods.filter((pod) => before.includes(pod))).toEqual([])
        })
      })
      expect(statuses.length).toBeGreaterThan(100)
      expect(statuses.filter((status) => status !== '200')).toEqual([])
      const apis = await readFile(join(FOLDER, 'sidecar-apis.yaml'), 'utf8')
      await raftway('apply -f - --wait', apis.replace('path: /shop/', 'path: /store/'))
      expect(await get('public', '/store/')).toBe('hello from shop\n')
    })

    test('scaling to 0 keeps the volumes, and the same cluster returns', async () => {
      const [before, volumes] = [await clusterState(), await columnOf('pvc', '.metadata.uid')]
      await scale(0)
      expect(await served()).toBe('first')
      await scale(3)
      expect(await columnOf('pvc', '.metadata.uid')).toEqual(volumes)
      expect(await clusterState()).toEqual(before)
      await expectChangeServed('after the pause')
    })

    test('helm scales from 3 to 1, to 5 and to 3, without restarting a pod that stays', async () => {
      const { clusterId } = await clusterState()
      const volumes = await columnOf('pvc', '.metadata.uid')
      const staying = async (): Promise<readonly string[]> => {
        const pods =
          "pods -l 'statefulset.kubernetes.io/pod-name notin (raftway-1,raftway-2,raftway-3,raftway-4),!job-name'"
        return columnOf(pods, '.status.containerStatuses[0].containerID')
      }
      const containers = await staying()
      expect(containers).toHaveLength(2)
      for (const count of [1, 5, 3]) {
        await upgrade(count)
        await expectChangeServed(`with ${count} nodes`)
      }
      expect(await staying()).toEqual(containers)
      expect(await clusterState()).toMatchObject({ clusterId })
      expect((await columnOf('pvc', '.metadata.uid')).slice(0, 3)).toEqual(volumes)
      expect(await shell('kubectl logs raftway-1')).toContain('its data is set aside')
    })

    test('nodes that cannot leave keep their volumes, and restore the majority when they return', async () => {
      const [before, volumes] = [await clusterState(), await columnOf('pvc', '.metadata.uid')]
      // Pods that start without the Secret have no admin token.
      await scale(0)
      await shell('kubectl delete secret raftway-admin')
      await scale(3)
      await scale(1)
      expect(await shell('kubectl get events')).toContain('FailedPreStopHook')
      await scale(3)
      expect(await columnOf('pvc', '.metadata.uid')).toEqual(volumes)
      expect(await clusterState()).toEqual(before)
      await expectChangeServed('after the failed leave')
    })

    test('a node that has lost its volume joins as a new member', async () => {
      const before = await clusterState()
      await typeBlock('delete pod raftway-2')
      await hasVoters(3)
      expect(await clusterState()).toEqual(before)
      await expectChangeServed('after a lost volume')
    })

    test('one volume is enough to recover the cluster', async () => {
      await shell('kubectl delete pvc data-raftway-3 data-raftway-4 --ignore-not-found')
      await typeBlock('--force-new-cluster')
      await hasVoters(3)
      expect(await raftway('get all')).toContain('after a lost volume')
      await expectChangeServed('after the recovery')
    })

    test('when the nodes return with empty disks, the gateway keeps serving until it is confirmed', async () => {
      await expectChangeServed('old cluster')
      await scale(0)
      await shell('kubectl delete pvc --all')
      await scale(3)
      // The new cluster lists the gateway only when it knows its token.
      await eventually(async () =>
        expect(await shell('kubectl logs deploy/raftway-gateway')).toContain('another cluster'),
      )
      expect(await served()).toBe('old cluster')
      await upgrade(3)
      expect(await secretOf('admin')).toBe(adminToken)
      await eventually(async () =>
        expect(await raftway('get gateways')).toMatch(/ yes .* of another cluster/),
      )
      await expect(
        raftway('apply -f - --wait', API.replace('BODY', 'new cluster')),
      ).rejects.toThrow('serves the config of another cluster')
      expect(await served()).toBe('old cluster')
      await raftway('gateway confirm --all')
      expect(await served()).toBe('new cluster')
    })
  },
)
