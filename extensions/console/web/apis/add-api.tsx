import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import type { WrittenMany } from '#shared/api/common.ts'
import { SelectField, TextField } from '../components/field.tsx'
import { Problem, Waiting } from '../components/notice.tsx'
import { ApiError } from '../shell/api.ts'
import { toast } from '../components/toast.tsx'
import { go, href } from '../shell/router.ts'
import { savedText } from '../editor/save/rollout-notice.tsx'
import { ReviewDialog } from '../editor/save/review-dialog.tsx'
import { extractIssues, tryWrite } from '../editor/save/write.ts'
import { draftApi, buildExample, nameFrom, type NewApi } from './new-api.ts'
import { useAction, useLoaded } from '../components/hooks.ts'
import { Tabs } from '../components/tabs.tsx'
import { listExtensions, type Page } from '../shell/extensions.tsx'
import { TeamField } from '../definitions/ownership.tsx'
import { ADD } from './paths.ts'

const EMPTY: NewApi = { name: '', address: '', target: '', access: 'open' }

/** Maps the node's issues to the form fields that they concern. */
const PLACES: readonly (readonly [keyof NewApi, RegExp])[] = [
  ['name', /^name/],
  ['team', /^team/],
  ['address', /^spec\.(hosts|routes)/],
  ['target', /^spec\.upstream/],
  ['groups', /^spec\.groups/],
]

/** Adds an API: from a few inputs, or from a source that an extension provides. */
export function AddApi({ source }: { readonly source: string }) {
  const sources = listExtensions().flatMap(({ apiSources = [] }) => apiSources)
  const chosen = sources.find(({ path }) => path === source)
  const tabs = [
    { title: 'From a URL', href: href(['apis', ADD]), isCurrent: chosen === undefined },
    ...sources.map(({ title, path }) => ({
      title,
      href: href(['apis', ADD, path]),
      isCurrent: path === source,
    })),
  ]
  return (
    <>
      <nav aria-label="Breadcrumb" class="place">
        <a href={href(['apis'])}>APIs</a>
      </nav>
      <h1 tabIndex={-1}>Add an API</h1>
      {sources.length === 0 ? null : <Tabs label="Ways to add an API" tabs={tabs} />}
      {chosen === undefined ? <FromUrl /> : <Source key={source} page={chosen} />}
    </>
  )
}

function Source({ page }: { readonly page: Pick<Page, 'load'> }) {
  const { data: Form, error } = useLoaded(page.load)
  return Form === null ? <Waiting error={error} /> : <Form path={[]} query={{}} />
}

function FromUrl() {
  const [api, setApi] = useState(EMPTY)
  const [isReviewed, setReviewed] = useState(false)
  // Errors appear next to their fields before the dialog opens.
  const {
    run: save,
    isBusy,
    error,
  } = useAction(async () => {
    await tryWrite(draftApi(api), { ifRevision: 0 })
    setReviewed(true)
  })
  const set = (changes: Partial<NewApi>): void => setApi({ ...api, ...changes })
  const issues = error instanceof ApiError ? extractIssues(error) : []
  const issueOf = (field: keyof NewApi): string | null => {
    const place = PLACES.find(([name]) => name === field)?.[1]
    return issues.find(({ path }) => place?.test(path) === true)?.message ?? null
  }
  const isPlaced =
    issues.length > 0 && issues.every(({ path }) => PLACES.some(([, at]) => at.test(path)))
  const onSaved = (written: WrittenMany): void => {
    toast(savedText(written))
    go(['apis', draftApi(api).name])
  }
  const onConflict = (): void => {
    setReviewed(false)
    toast('Someone else has just added an API with this name. Nothing was saved.')
  }
  return (
    <>
      <NewApiForm {...{ api, set, issueOf, isBusy, save }}>
        {error === null || isPlaced ? null : <Problem error={error} />}
      </NewApiForm>
      {isReviewed ? (
        <ReviewDialog
          stored={null}
          value={draftApi(api)}
          onClose={() => setReviewed(false)}
          {...{ onSaved, onConflict }}
        />
      ) : null}
    </>
  )
}

type NewApiFormProps = {
  readonly api: NewApi
  readonly set: (changes: Partial<NewApi>) => void
  readonly issueOf: (field: keyof NewApi) => string | null
  readonly isBusy: boolean
  readonly save: (event: Event) => void
  readonly children: ComponentChildren
}

function NewApiForm({ api, set, issueOf, isBusy, save, children }: NewApiFormProps) {
  const example = api.name !== '' && api.target !== '' ? buildExample(api) : null
  return (
    <form class="panel narrow" onSubmit={save}>
      <TextField
        label="Name"
        hint="Lower-case letters, digits, “-” and “.”. It cannot be changed later."
        value={api.name}
        error={issueOf('name')}
        placeholder="petstore"
        onInput={(name) =>
          set({ name: name.endsWith(' ') ? `${nameFrom(name)}-` : name.toLowerCase() })
        }
        isRequired
      />
      <TextField
        label="Address"
        hint="Host and path that clients call. A path without a host matches any host."
        value={api.address}
        error={issueOf('address')}
        placeholder={`/${api.name === '' ? 'petstore' : api.name}/`}
        onInput={(address) => set({ address })}
      />
      <TextField
        label="Target"
        hint="Where requests are forwarded. If the URL has a path, it replaces the public path."
        value={api.target}
        error={issueOf('target')}
        placeholder="http://10.0.0.7:9000"
        onInput={(target) => set({ target })}
        isRequired
      />
      <SelectField
        label="Authentication"
        value={api.access}
        onInput={(access) => set({ access: access === 'key' ? 'key' : 'open' })}
        choices={[
          { value: 'open', title: 'None (public)' },
          { value: 'key', title: 'API key' },
        ]}
      />
      <TeamField value={api.team ?? ''} error={issueOf('team')} onInput={(team) => set({ team })} />
      <GroupsField {...{ api, set, issueOf }} />
      {example === null ? null : (
        <p class="muted example">
          <code>{example.from}</code> goes to <code>{example.to}</code>
        </p>
      )}
      {children}
      <div class="actions">
        <button type="submit" class="primary" disabled={isBusy}>
          Add the API
        </button>
      </div>
    </form>
  )
}

function GroupsField({ api, set, issueOf }: Pick<NewApiFormProps, 'api' | 'set' | 'issueOf'>) {
  return (
    <TextField
      label="Gateway groups"
      hint="The groups that serve the API, separated by commas. Leave empty if you do not use groups."
      value={api.groups ?? ''}
      error={issueOf('groups')}
      placeholder="default"
      onInput={(groups) => set({ groups })}
    />
  )
}
