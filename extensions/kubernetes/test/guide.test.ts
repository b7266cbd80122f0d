// Goal: the guide works as written, and a rolling update of its backend loses no request. Method: its commands on a real node. Only the
// locations of the images and of the CRDs are replaced. To save a minute: TEST_PACKAGES=DIR has a finished image.
// @module-tag packages
import { symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { IMAGE, importImage, kubernetesOf } from '#test/deploy/kubernetes/installation.ts'
import { blocksOf, shown } from '#test/pages.ts'
import { ROOT } from '#test/processes/command.ts'
import { sharedServer } from '#test/servers/shared-server.ts'
import { needs } from '#test/skips/needs.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

const server = sharedServer('kubernetes-node')

/** Its pods keep serving for a moment after they are marked as terminating, as Kubernetes recommends. */
const ROLLING_UPDATE = `
kubectl patch deployment shop -p '{"spec":{"replicas":2,"template":{"spec":{"terminationGracePeriodSeconds":4,"containers":[
  {"name":"busybox","readinessProbe":{"tcpSocket":{"port":8080},"periodSeconds":1}}]}}}}'
kubectl rollout status deployment shop
(while [ ! -e done ]; do call -H "X-Api-Key: $(cat alice.key)" || echo failed; done > responses) &
kubectl rollout restart deployment shop
kubectl rollout status deployment shop
until [ "$(kubectl get pods -l app=shop -o name | wc -l)" = 2 ]; do sleep 1; done
touch done; wait
echo "responses: $(sort -u responses)."`

test(
  'the guide leads to an HTTPRoute with TLS and an API key',
  { ...needs('root', 'buildah', 'mmdebstrap'), timeout: 1_200_000 },
  async (context) => {
    const info = server.of(context)
    const dir = temporaryFolder()
    const cluster = kubernetesOf(info, dir)
    await importImage(cluster)
    await symlink(join(ROOT, 'deploy'), join(dir, 'deploy'))
    const blocks = blocksOf('docs/guides/gateway-api.md')
    for (const { mark, text } of blocks.filter(({ language }) => language === 'yaml'))
      await writeFile(join(dir, mark), text)
    const commands = blocks
      .flatMap(({ mark, text }) => (mark === 'kubernetes' ? text : []))
      .join('')
      .replace(/https:\S+standard-install.yaml/, `${info['gatewayApi']}/standard`)
      .replace('registry.example.com/raftway:0.1.0', IMAGE)
      .replace('busybox:1.37', 'localhost/busybox:1')
      .replace('curl -s', `${cluster.enter} curl --noproxy '*' -s`)
    const printed = await cluster.shell(`set -e\n${commands}${ROLLING_UPDATE}`)
    expect(printed).toMatch(
      shown(blocks.find(({ language }) => language === 'text')?.text ?? 'none'),
    )
    expect(printed).toContain('responses: hello.')
  },
)
