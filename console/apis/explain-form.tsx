import { useState } from 'preact/hooks'
import type { RouteExplanation } from '../../shared/api/config.ts'
import { Field, SelectField, TextField } from '../components/field.tsx'
import { Waiting } from '../components/notice.tsx'
import { useApi } from '../shell/api.ts'
import { setQuery } from '../shell/router.ts'
import { Decision } from './decision.tsx'

const METHODS = ['GET', 'POST', 'PUT', 'PATCH', 'DELETE', 'HEAD', 'OPTIONS']

export type ExplainFormProps = {
  readonly query: Readonly<Record<string, string>>
  /** The initial value of the URL field. */
  readonly example: string
}

/** Queries which route matches a request, and why. The page URL holds the query, so it can be shared. */
export function ExplainForm({ query, example }: ExplainFormProps) {
  const asked = {
    method: query['method'] ?? 'GET',
    url: query['url'] ?? '',
    header: query['header'] ?? '',
  }
  const [method, setMethod] = useState(asked.method)
  const [url, setUrl] = useState(asked.url === '' ? example : asked.url)
  const [header, setHeader] = useState(asked.header)
  const parameters = new URLSearchParams({ method: asked.method, url: asked.url })
  for (const line of asked.header.split('\n')) {
    if (line.trim() !== '') parameters.append('header', line)
  }
  const path = asked.url === '' ? null : `v1/explain?${parameters.toString()}`
  const { data, error } = useApi<RouteExplanation>(path, { on: ['*'] })
  const ask = (event: Event): void => {
    event.preventDefault()
    setQuery({ method, url, header })
  }
  return (
    <>
      <form class="panel explain" onSubmit={ask}>
        <SelectField
          label="Method"
          value={method}
          onInput={setMethod}
          choices={METHODS.map((each) => ({ value: each, title: each }))}
        />
        <TextField
          label="Address"
          hint="As a client calls it, with host and query."
          value={url}
          onInput={setUrl}
          isRequired
        />
        <Field label="Headers" hint="One per line. Only needed for routes that match on headers.">
          {(input) => (
            <textarea
              {...input}
              rows={2}
              placeholder="X-Canary: yes"
              value={header}
              spellcheck={false}
              onInput={({ currentTarget }) => setHeader(currentTarget.value)}
            />
          )}
        </Field>
        <button type="submit" class="primary">
          Show the decision
        </button>
      </form>
      {path === null ? null : data === null || error !== null ? (
        <Waiting error={error} />
      ) : (
        <Decision explained={data} />
      )}
    </>
  )
}
