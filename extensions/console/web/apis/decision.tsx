import { splitKey } from '#shared/definitions/changes.ts'
import type { RouteExplanation } from '#shared/api/config.ts'
import { Notice } from '../components/notice.tsx'
import { href } from '../shell/router.ts'

type MatchedRoute = NonNullable<RouteExplanation['matched']>
type Candidate = RouteExplanation['candidates'][number]

/** Explains a routing decision: what matched, what happens to the request, where it goes, and which routes lost. */
export function Decision({ explained }: { readonly explained: RouteExplanation }) {
  const { matched, candidates, call } = explained
  return (
    <section class="decision" aria-label="Decision">
      {call === undefined ? null : (
        <Notice type={call.refusal === undefined ? 'info' : 'warning'}>
          The service {call.from} calls {call.to}.
          {call.refusal === undefined ? '' : ` The call is refused: ${call.refusal}.`}
        </Notice>
      )}
      {matched === null ? null : <Steps matched={matched} />}
      {matched !== null || call?.refusal !== undefined ? null : (
        <Notice type="info">{describeMiss(explained)}</Notice>
      )}
      {candidates.length === 0 ? null : (
        <div class="panel">
          <h2>{matched === null ? 'Closest candidates' : 'Other candidates'}</h2>
          <ul class="candidates">
            {candidates.map((candidate) => (
              <li key={`${candidate.api}/${candidate.route}/${candidate.host}`}>
                <ApiLink name={candidate.api} /> <code>{formatAddress(candidate)}</code>
                <div class="muted">{candidate.reason}</div>
              </li>
            ))}
          </ul>
        </div>
      )}
      {matched?.next === undefined ? null : (
        <>
          <h2>
            Then, {matched.next.call === undefined ? 'within the gateway' : 'in another service'}
          </h2>
          <Decision explained={matched.next} />
        </>
      )}
    </section>
  )
}

function describeMiss({ hidden, restricted }: RouteExplanation): string {
  if (hidden === true) return 'The request matches an API that your token cannot see.'
  const miss = 'No route matches. The gateway responds with 404 NOT_FOUND.'
  if (restricted === undefined) return miss
  return `${miss} The API ${restricted.api} has callers, so only services can call it.`
}

function Steps({ matched }: { readonly matched: MatchedRoute }) {
  const {
    api,
    notes = [],
    route,
    settings,
    stricter,
    upstream,
    targetMethod,
    targetPath,
    targetQuery,
  } = matched
  const active = settings.filter(({ off }) => off !== true)
  const query = targetQuery === undefined || targetQuery === '' ? '' : `?${targetQuery}`
  return (
    <ol class="panel steps">
      <li>
        <strong>
          The request matches route {route + 1} of <ApiLink name={api} />
        </strong>
        <div>
          <code>{formatAddress(matched)}</code> <span class="muted">matches ({matched.match})</span>
        </div>
      </li>
      {stricter === undefined ? null : (
        <li>
          <strong>A target could read the path as that of a stricter route</strong>
          <div>
            {stricter.api === undefined ? 'A hidden API' : <ApiLink name={stricter.api} />}{' '}
            {stricter.path === undefined ? null : <code>{stricter.path}</code>}.{' '}
            {stricter.ambiguousPaths === 'refuse'
              ? 'The gateway rejects it with 400 AMBIGUOUS_PATH.'
              : 'That API allows such requests.'}
          </div>
        </li>
      )}
      <li>
        <strong>{active.length === 0 ? 'No plugins apply' : 'These settings apply'}</strong>
        <ul>
          {settings.map(({ name, from, off }) => (
            <li key={name}>
              <code>{name.replace(/^plugins\./, '')}</code>{' '}
              <span class="muted">
                {off === true ? 'disabled by' : 'from'} {from.map(placeText).join(' and ')}
              </span>
            </li>
          ))}
        </ul>
      </li>
      {notes.map((note) => (
        <li key={note}>
          <strong>{note}</strong>
        </li>
      ))}
      <li>
        <strong>It is forwarded to {upstreamWords(upstream)}</strong>
        <div>
          as{' '}
          <code>
            {targetMethod === undefined ? '' : `${targetMethod} `}
            {targetPath}
            {query}
          </code>
        </div>
      </li>
    </ol>
  )
}

/** Nodes name upstreams `Upstream/pets`, or `Api/petstore` and `Api/petstore /pets` for inline ones. */
function upstreamWords(upstream: string): string {
  const { kind, name } = splitKey(upstream)
  if (kind === 'Upstream') return `the Upstream ${name}`
  if (kind !== 'Api') return upstream
  return upstream === `Api/${name}` ? `the upstream of ${name}` : 'the route’s own upstream'
}

function placeText(place: string): string {
  return place === 'Defaults' ? 'Defaults' : `the ${place === 'Api' ? 'API' : place}`
}

function formatAddress({ host, path }: Candidate): string {
  // Internal APIs and those with `callers` have no host that clients could use.
  if (host.startsWith('Api/')) return path
  return `${host === '' || host === '*' ? 'any host' : host} ${path}`
}

function ApiLink({ name }: { readonly name: string }) {
  return <a href={href(['apis', name])}>{name}</a>
}
