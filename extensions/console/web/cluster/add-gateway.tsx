import { useState } from 'preact/hooks'
import type { CLUSTER, Cluster } from '#shared/api/cluster.ts'
import type { ResponseOf } from '#shared/api/contract.ts'
import type { Gateway } from '#shared/api/gateways.ts'
import { DEFAULT_GROUP } from '#shared/base/groups.ts'
import { Copy } from '../components/copy.tsx'
import { TextField } from '../components/field.tsx'
import { useAction } from '../components/hooks.ts'
import { Notice, Problem } from '../components/notice.tsx'
import { call } from '../shell/api.ts'
import { docsHref } from '../shell/docs.ts'
import { href } from '../shell/router.ts'

/** Creates the token of a new gateway, shows the command that starts it, and reports when it has connected. */
export function AddGateway({ gateways }: { readonly gateways: readonly Gateway[] }) {
  const [name, setName] = useState('')
  const [group, setGroup] = useState(DEFAULT_GROUP)
  const [command, setCommand] = useState<string | null>(null)
  const known = gateways.find((each) => each.name === name)
  const { run, isBusy, error } = useAction(async () => {
    if (known !== undefined)
      throw new Error(
        `A gateway named “${name}” already exists. Choose another name, or forget that one first.`,
      )
    setCommand(await createCommand(name, group))
  })
  if (command === null) {
    return (
      <form class="panel narrow" onSubmit={run}>
        <TextField
          label="Name"
          hint="Its token gets the same name, and is valid for this gateway only."
          placeholder="edge-1"
          value={name}
          onInput={setName}
          isRequired
        />
        <TextField
          label="Group"
          hint="A gateway serves only the APIs of its group."
          value={group}
          onInput={setGroup}
          isRequired
        />
        {error === null ? null : <Problem error={error} />}
        <div class="actions">
          <button type="submit" class="primary" disabled={isBusy}>
            Create token
          </button>
        </div>
      </form>
    )
  }
  return (
    <section class="panel group">
      <p>
        <a href={docsHref('operate/install')} target="_blank" rel="noreferrer">
          Install Raftway
        </a>{' '}
        on the gateway’s machine, and run this command there:
      </p>
      <Copy label="Command" text={command} />
      <Notice type="warning">The command contains the token, which cannot be shown again.</Notice>
      {known?.connected === true ? (
        <Notice type="good">
          <a href={href(['gateways', name])}>{name}</a> is connected.
        </Notice>
      ) : (
        <p class="muted" role="status">
          Waiting for {name} to connect …
        </p>
      )}
    </section>
  )
}

/** Creates the token, and returns the command that uses it. Throws ApiError. */
async function createCommand(name: string, group: string): Promise<string> {
  const { members } = await call<Cluster>('GET v1/cluster')
  const spec = { role: 'gateway', names: [name], groups: [group] }
  const line = `POST v1/tokens/${encodeURIComponent(name)}/issue`
  const { token } = await call<ResponseOf<typeof CLUSTER.issueToken>>(line, { json: { spec } })
  const options = [
    `--name ${name}${group === DEFAULT_GROUP ? '' : ` --group ${group}`}`,
    `--control ${members.map(({ api }) => api).join(',')}`,
    `--http 0.0.0.0:8080 --data-dir ./${name}`,
  ]
  return [`RAFTWAY_TOKEN=${token}`, `raftway gateway start ${options.join(' \\\n  ')}`].join(
    ' \\\n',
  )
}
