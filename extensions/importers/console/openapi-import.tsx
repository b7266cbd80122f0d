import { useState } from 'preact/hooks'
import { Field, TextField } from '#extensions/console/web/components/field.tsx'
import { formatCounted } from '#extensions/console/web/components/format.ts'
import { useAction } from '#extensions/console/web/components/hooks.ts'
import { Notice, Problem } from '#extensions/console/web/components/notice.tsx'
import { toast } from '#extensions/console/web/components/toast.tsx'
import { withCode } from '#extensions/console/web/editor/form/with-code.tsx'
import { ReviewDialog } from '#extensions/console/web/editor/save/review-dialog.tsx'
import { savedText } from '#extensions/console/web/editor/save/rollout-notice.tsx'
import { call } from '#extensions/console/web/shell/api.ts'
import { go } from '#extensions/console/web/shell/router.ts'
import { asObject } from '#shared/text/json.ts'
import type { Conversion } from '../contracts.ts'

/** Below the size limit of an admin call, with room for JSON escapes. */
const FILE_BYTES_MAX = 2 * 1024 * 1024

/** Creates an API from an OpenAPI document, which the node converts as `raftway import openapi` does. */
export function OpenApiImport() {
  const [file, setFile] = useState<File | null>(null)
  const [target, setTarget] = useState('')
  const [conversion, setConversion] = useState<Conversion | null>(null)
  const { run, isBusy, error } = useAction(async () => {
    setConversion(null)
    if (file === null) return
    if (file.size > FILE_BYTES_MAX)
      throw new Error('The file is larger than 2 MB. Use “raftway import openapi” instead.')
    const json = {
      document: await file.text(),
      ...(target.trim() !== '' && { target: target.trim() }),
    }
    setConversion(await call<Conversion>('POST v1/imports/openapi', { json }))
  })
  return (
    <>
      <form class="panel narrow" onSubmit={run} onInput={() => setConversion(null)}>
        <Field
          label="OpenAPI file"
          hint="JSON or YAML, version 2.0 to 3.2. Nothing is saved until you have reviewed it."
        >
          {(input) => (
            <input
              {...input}
              type="file"
              accept=".json,.yaml,.yml"
              required
              onChange={({ currentTarget }) => setFile(currentTarget.files?.[0] ?? null)}
            />
          )}
        </Field>
        <TextField
          label="Target (optional)"
          hint="Where requests are forwarded, if the file lists no server."
          placeholder="http://10.0.0.7:9000"
          value={target}
          onInput={setTarget}
        />
        <div class="actions">
          <button type="submit" class={conversion === null ? 'primary' : ''} disabled={isBusy}>
            {isBusy ? 'Reading …' : 'Read the file'}
          </button>
        </div>
      </form>
      {error === null ? null : <Problem error={error} />}
      {conversion === null ? null : <Converted {...conversion} />}
    </>
  )
}

function Converted(conversion: Conversion) {
  const apis = conversion.definitions.filter(({ kind }) => kind === 'Api')
  const [first] = apis
  const [name, setName] = useState(first?.name ?? '')
  const [hosts, setHosts] = useState('')
  const [step, setStep] = useState<'edit' | 'review' | 'conflict'>('edit')
  if (first === undefined) return <Remarks {...conversion} />
  const listed = hosts.split(/[\s,]+/).filter((host) => host !== '')
  const withHosts = (api: typeof first) =>
    api.kind === 'Api' && listed.length > 0
      ? { ...api, spec: { ...asObject(api.spec), hosts: listed } }
      : api
  const routes = apis.flatMap(({ spec }) => asObject(spec)['routes']).length
  const review = (event: Event): void => {
    event.preventDefault()
    setStep('review')
  }
  return (
    <>
      <form class="panel narrow" onSubmit={review}>
        <h2>{formatCounted(routes, 'route')} found</h2>
        <Remarks {...conversion} />
        <TextField
          label="Name"
          hint="It cannot be changed later."
          value={name}
          error={
            step === 'conflict'
              ? 'A definition with this name already exists. Choose another name.'
              : null
          }
          onInput={setName}
          isRequired
        />
        <TextField
          label="Hosts (optional)"
          hint="The host names that clients call, separated by commas. Empty: any host."
          placeholder="api.example.com"
          value={hosts}
          onInput={setHosts}
        />
        <div class="actions">
          <button type="submit" class="primary">
            Review and save
          </button>
        </div>
      </form>
      {step === 'review' ? (
        <ReviewDialog
          stored={null}
          value={{ ...withHosts(first), name }}
          others={conversion.definitions.filter((each) => each !== first).map(withHosts)}
          why="Import from OpenAPI"
          onConflict={() => setStep('conflict')}
          onClose={() => setStep('edit')}
          onSaved={(written) => {
            toast(savedText(written))
            go(['apis', name])
          }}
        />
      ) : null}
    </>
  )
}

function Remarks({ losses, notes }: Conversion) {
  return (
    <div class="group">
      {losses.length === 0 ? null : (
        <Notice type="warning">
          <p>
            These parts do not carry over. Paths that they may have protected respond with 503 until
            you edit them.
          </p>
          <ul>
            {losses.map(({ place, kind, text }) => (
              <li key={place + text}>
                <code>{place}</code> ({kind}): {withCode(text)}
              </li>
            ))}
          </ul>
        </Notice>
      )}
      {notes.map((note) => (
        <Notice key={note} type="info">
          {withCode(`${note.charAt(0).toUpperCase()}${note.slice(1)}.`)}
        </Notice>
      ))}
    </div>
  )
}
