// Goal: deploy/kubernetes/mesh.yaml works as documented, and no call fails from the start of an application to its end. Method: the
// chart and the image on a real cluster with one machine. The applications log every call.
// To save a minute: TEST_PACKAGES=DIR has a finished image.
// @module-tag packages
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import {
  IMAGE,
  importImage,
  installChart,
  kubernetesOf,
  type Kubernetes,
} from '#test/deploy/kubernetes/installation.ts'
import { FOLDER } from '#test/deploy/kubernetes/manifests.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { blocksOf, shown } from '#test/pages.ts'
import { sharedServer } from '#test/servers/shared-server.ts'
import { needs } from '#test/skips/needs.ts'

const KUBECTL = 'kubectl -n services'
const CALLED = { orders: 'payments', payments: 'orders' } as const

const server = sharedServer('kubernetes-node')

/** Writes the manifest with images that exist here. Its applications call more often, and are slow to start and to stop. */
async function writeManifest({ dir }: Kubernetes): Promise<void> {
  const manifest = (await readFile(join(FOLDER, 'mesh.yaml'), 'utf8'))
    .replaceAll('raftway:0.1.0', IMAGE)
    .replaceAll('busybox:1.37', 'localhost/busybox:1')
    .replaceAll('raftway-nodes.raftway.svc', 'raftway-nodes.default.svc')
    .replace('while sleep 1;', 'while sleep 0.2;')
    .replace('httpd -p', 'sleep 8; httpd -p')
    .replace("trap 'call", "trap 'sleep 3; call")
  await mkdir(join(dir, 'deploy/kubernetes'), { recursive: true })
  await writeFile(join(dir, 'deploy/kubernetes/mesh.yaml'), manifest)
}

/** Types the block of the documentation that contains `part`, and checks the output that follows it. */
async function typeBlock({ shell }: Kubernetes, part: string): Promise<void> {
  const blocks = blocksOf('docs/operate/kubernetes.md')
  const [block, next] = blocks.slice(blocks.findIndex(({ text }) => text.includes(part)))
  const token = '$(kubectl get secret raftway-admin -o jsonpath={.data.token} | base64 -d)'
  const inPod = `raftway() { kubectl exec -i raftway-0 -- /usr/bin/raftway "$@" --control https://127.0.0.1:7400 --token ${token}; }`
  const commands = block?.text.replace(
    'deploy/kubernetes/mesh-apis.yaml',
    `- < ${FOLDER}/mesh-apis.yaml`,
  )
  const printed = await shell(`set -e; exec </dev/null; ${inPod}\n${commands}`)
  expect(printed).toMatch(shown(next?.language === 'text' ? next.text : ''))
}

/** Repeats a check until it passes. If it never does, the error shows the pods and their logs. */
async function eventually({ shell }: Kubernetes, check: () => Promise<void>): Promise<void> {
  await vi.waitFor(check, { timeout: 180_000, interval: 2_000 }).catch(async (cause: unknown) => {
    const logs = `${KUBECTL} logs -l app --all-containers --prefix --ignore-errors --tail=10`
    throw new Error(await shell(`${KUBECTL} get pods; ${logs} || true`), { cause })
  })
}

/** The pods of both services, with the command that prints the log of their application. */
async function listPods({ shell }: Kubernetes) {
  const names = await shell(`${KUBECTL} get pods -l 'app in (orders,payments)' -o name`)
  return Object.entries(CALLED).flatMap(([service, called]) =>
    (names.match(new RegExp(`pod/${service}-\\S+`, 'g')) ?? []).map((name) => ({
      name,
      logs: `${KUBECTL} logs ${name} -c ${service}`,
      response: `hello from ${called}`,
    })),
  )
}

function distinctLines(text: string): string[] {
  return [...new Set(text.trim().split('\n'))]
}

test(
  'mesh.yaml refuses the third service, and no call fails in a rolling update, not even the first or the last of an application',
  { ...needs('root', 'buildah', 'mmdebstrap'), timeout: 1_200_000 },
  async (context) => {
    const cluster = kubernetesOf(server.of(context), temporaryFolder())
    const { shell } = cluster
    await importImage(cluster)
    await installChart(cluster, { settings: ['controller.replicas=0', 'gateways.enabled=false'] })
    await writeManifest(cluster)
    await typeBlock(cluster, 'mesh-apis.yaml')
    await eventually(cluster, () => typeBlock(cluster, 'raftway get services'))

    const oldPods = await listPods(cluster)
    expect(oldPods).toHaveLength(6)
    const oldLogs = Promise.all(oldPods.map(({ logs }) => shell(`${logs} --follow --tail=0`)))
    await shell(`${KUBECTL} rollout restart deployment orders payments`)
    const [logged] = await Promise.all([
      oldLogs,
      shell(
        `${KUBECTL} wait ${oldPods.map(({ name }) => name).join(' ')} --for delete --timeout 10m`,
      ),
    ])
    expect(logged.map(distinctLines)).toEqual(
      oldPods.map(({ response }) => [`call: ${response}`, `last call: ${response}`]),
    )

    const newPods = await listPods(cluster)
    expect(newPods).toHaveLength(6)
    for (const { logs, response } of newPods)
      expect(distinctLines(await shell(logs))).toEqual([
        `first call: ${response}`,
        `call: ${response}`,
      ])
    expect(await shell(`${KUBECTL} get events`)).not.toContain('FailedPreStopHook')
    await eventually(cluster, () => typeBlock(cluster, 'raftway get services'))
  },
)
