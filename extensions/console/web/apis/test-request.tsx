import { useState } from 'preact/hooks'
import type { RouteExplanation } from '#shared/api/config.ts'
import type { SentTestRequest } from '#shared/api/test-requests.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import { ALL_GROUPS, DEFAULT_GROUP } from '#shared/base/groups.ts'
import { Field, SelectField, TextField } from '../components/field.tsx'
import { useAction } from '../components/hooks.ts'
import { Problem, Waiting } from '../components/notice.tsx'
import { call, useApi } from '../shell/api.ts'
import type { PageProps } from '../shell/extensions.tsx'
import { setQuery } from '../shell/router.ts'
import { useMay } from '../shell/session.tsx'
import { exampleRequest } from './curl-text.ts'
import { Decision } from './decision.tsx'
import { TestResponse } from './test-response.tsx'

const METHODS = ['GET', 'POST', 'PUT', 'PATCH', 'DELETE', 'HEAD', 'OPTIONS']

type Input = Readonly<Record<'method' | 'url' | 'group' | 'header' | 'body', string>>

/** `spec`: the API that provides the initial values, if any. */
type TestRequestProps = Pick<PageProps, 'query'> & { readonly spec: ApiSpec | null }

/**
 * Sends a request through a gateway, and explains how it is routed. The page URL holds the method, URL and group, so they can be
 * shared. It never holds headers, which may be credentials, and opening it sends nothing.
 */
export function TestRequest({ query, spec }: TestRequestProps) {
  const maySend = useMay('write')
  const example = spec === null ? null : exampleRequest(spec)
  const [input, setInput] = useState<Input>({
    method: query['method'] ?? example?.method ?? 'GET',
    url:
      query['url'] ??
      (example?.host === undefined ? '' : `http://${example.host}`) + (example?.path ?? ''),
    group: query['group'] ?? spec?.groups?.find((group) => group !== ALL_GROUPS) ?? '',
    header: '',
    body: '',
  })
  const [explained, setExplained] = useState(query['url'] === undefined ? null : input)
  const [sent, setSent] = useState<SentTestRequest | null>(null)
  const explain = (): void => {
    setSent(null)
    setExplained(input)
    setQuery({ method: input.method, url: masked(input.url), group: input.group.trim() })
  }
  const { run, isBusy, error } = useAction(async () => {
    explain()
    if (maySend)
      setSent(await call<SentTestRequest>('POST v1/test-requests', { json: buildBody(input) }))
  })
  return (
    <div class="tester">
      <form class="panel" onSubmit={run}>
        <RequestFields input={input} keyHeader={example?.keyHeader} onChange={setInput} />
        <div class="actions">
          {maySend ? (
            <button type="submit" class="primary" disabled={isBusy}>
              {isBusy ? 'Sending …' : 'Send request'}
            </button>
          ) : null}
          <button type="button" disabled={isBusy || input.url === ''} onClick={explain}>
            Explain without sending
          </button>
        </div>
        <p class="hint">
          {maySend
            ? 'A gateway sends this request from its own address. It reaches the real target, and counts against limits.'
            : 'Your token can explain requests, but not send them.'}
        </p>
      </form>
      <div class="tester-results">
        {error === null ? null : <Problem error={error} />}
        {sent === null ? null : <TestResponse sent={sent} />}
        {explained === null ? (
          <p class="empty">The response and the matching route appear here.</p>
        ) : (
          <Explanation input={explained} />
        )}
      </div>
    </div>
  )
}

type RequestFieldsProps = {
  readonly input: Input
  readonly keyHeader: string | undefined
  readonly onChange: (input: Input) => void
}

function RequestFields({ input, keyHeader, onChange }: RequestFieldsProps) {
  const bind = (field: keyof Input) => ({
    value: input[field],
    onInput: (value: string) => onChange({ ...input, [field]: value }),
  })
  const area = (field: keyof Input, placeholder: string) => (attributes: object) => (
    <textarea
      {...attributes}
      rows={3}
      placeholder={placeholder}
      value={input[field]}
      spellcheck={false}
      onInput={({ currentTarget }) => bind(field).onInput(currentTarget.value)}
    />
  )
  return (
    <>
      <div class="request-line">
        <SelectField
          label="Method"
          {...bind('method')}
          choices={METHODS.map((each) => ({ value: each, title: each }))}
        />
        <TextField
          label="URL"
          placeholder="http://api.example.com/orders"
          {...bind('url')}
          isRequired
        />
      </div>
      <Field label="Headers" hint="One per line.">
        {area(
          'header',
          keyHeader === undefined ? 'Accept: application/json' : `${keyHeader}: YOUR-KEY`,
        )}
      </Field>
      {hasBody(input) ? <Field label="Body">{area('body', '')}</Field> : null}
      <TextField label="Gateway group" placeholder={DEFAULT_GROUP} {...bind('group')} />
    </>
  )
}

function hasBody({ method }: Input): boolean {
  return method !== 'GET' && method !== 'HEAD'
}

function buildBody(input: Input) {
  return {
    method: input.method,
    url: input.url.trim(),
    headers: input.header
      .split('\n')
      .map((line) => line.trim())
      .filter((line) => line !== ''),
    body: hasBody(input) ? input.body : '',
    group: input.group.trim() || DEFAULT_GROUP,
  }
}

/** Headers and query parameters whose values must not appear in a URL, which may be logged or shared. */
const CREDENTIAL = '(?:auth|cookie|key|token|secret|session|pass|sig)'
const CREDENTIAL_HEADER = new RegExp(`^([^:]*${CREDENTIAL}[^:]*):.*`, 'i')
const CREDENTIAL_PARAMETER = new RegExp(`([?&][^=&]*${CREDENTIAL}[^=&]*)=[^&]*`, 'gi')

function masked(url: string): string {
  return url.replace(CREDENTIAL_PARAMETER, '$1=hidden')
}

function Explanation({ input }: { readonly input: Input }) {
  const { method, url, group, headers } = buildBody(input)
  const parameters = new URLSearchParams({ method, url: masked(url), group })
  for (const line of headers)
    parameters.append('header', line.replace(CREDENTIAL_HEADER, '$1: hidden'))
  const { data, error } = useApi<RouteExplanation>(`v1/explain?${parameters.toString()}`, {
    on: ['*'],
  })
  return data === null || error !== null ? <Waiting error={error} /> : <Decision explained={data} />
}
