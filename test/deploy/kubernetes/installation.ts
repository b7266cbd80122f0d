// Installs the chart on the test server `kubernetes-node`.
import { globSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { pasteWell, ROOT } from '../../processes/command.ts'
import { FOLDER } from './manifests.ts'

/** The name under which the image is imported. */
export const IMAGE = 'localhost/raftway:test'

/** The fields that `kubernetes-node` prints when it is ready. */
export type NodeInfo = Readonly<Record<string, string | readonly string[]>>

/** A running `kubernetes-node`. */
export type Kubernetes = {
  /** The working directory of `shell`. */
  readonly dir: string
  /** A shell command after which `kubectl` and `helm` reach the cluster. */
  readonly exports: string
  /** A command prefix that reaches pods and Services. */
  readonly enter: string
  /** A command prefix that manages images. */
  readonly ctr: string
  /** Runs a shell command after `exports`, and returns its output. Rejects if it fails. */
  readonly shell: (line: string) => Promise<string>
}

/** Returns the commands for a running server. The caller owns `dir`. */
export function kubernetesOf(info: NodeInfo, dir: string): Kubernetes {
  const field = (name: string): string => [info[name] ?? []].flat().join(' ')
  const exports = `export PATH=${field('bin')}:$PATH KUBECONFIG=${field('kubeconfig')} KUBECACHEDIR=${dir}/cache`
  const shell = (line: string): Promise<string> => pasteWell(`${exports}; ${line}`, dir)
  return { dir, exports, enter: field('enter'), ctr: field('ctr'), shell }
}

/** Builds the image, unless TEST_PACKAGES names a folder that contains one, and imports it as IMAGE. */
export async function importImage({ shell, ctr }: Kubernetes): Promise<void> {
  const given = process.env['TEST_PACKAGES']
  if (given === undefined) await pasteWell('npm run package -- image', ROOT)
  const folder = resolve(given ?? join(ROOT, 'dist/packages'))
  const [archive] = globSync(join(folder, '*.oci.tar'))
  if (archive === undefined) throw new Error(`${folder} has no image: run npm run package -- image`)
  await shell(`${ctr} images import --base-name localhost/raftway --index-name ${IMAGE} ${archive}`)
}

/**
 * Installs the release `raftway` in the default namespace, with values for a small and busy machine, and waits until it is ready.
 * `settings` are arguments of `--set`. `bundle` is a result of `npm run build`, which replaces the code in the image.
 */
export async function installChart(
  { dir, shell }: Kubernetes,
  {
    settings,
    bundle,
  }: { readonly settings: readonly string[]; readonly bundle?: string | undefined },
): Promise<void> {
  const resources = { requests: { cpu: '10m', memory: '64Mi' } }
  const values = {
    image: IMAGE,
    nodes: { resources, options: ['--election=1500ms'] },
    gateways: { resources, replicas: 1 },
    controller: { resources, gateways: { resources, replicas: 1, service: 'ClusterIP' } },
    ...(bundle !== undefined && {
      volumes: [{ name: 'bundle', hostPath: { path: resolve(bundle), type: 'Directory' } }],
      volumeMounts: [
        { name: 'bundle', mountPath: '/usr/lib/raftway/dist/raftway', readOnly: true },
      ],
    }),
  }
  await writeFile(join(dir, 'values.json'), JSON.stringify(values))
  const sets = settings.map((setting) => `--set '${setting}'`).join(' ')
  const install = `helm install raftway ${FOLDER}/chart -f values.json ${sets} --wait --wait-for-jobs --timeout 10m`
  await shell(`${install} || { ${SHOW_PODS}; false; } >&2`)
}

/** A shell command that shows the pods and the end of their logs. */
export const SHOW_PODS =
  'kubectl get pods; kubectl logs -l app.kubernetes.io/name=raftway --prefix --ignore-errors --tail=15'
