import { BoundedMap } from '#shared/bounded-map.ts'
import type { PlanSpec } from '#shared/definitions/consumers/plan.ts'
import { selects } from '#shared/routing/groups/references.ts'
import type { PublicationSpec } from '../publication.ts'
import { listOffers } from '../settings.ts'
import { compressFile, sendFile, type CompressedFile } from './compressed-file.ts'
import { html, type Content } from './html.ts'
import { notFound, page, type Handler, type Visit } from './page.ts'
import { resolveAccess, publicDocument, type Access } from './published.ts'
import { findTokenUrl, renderTokenSteps } from './tokens.ts'
import { loadViewer } from './viewer.ts'

type Publication = { readonly name: string; readonly spec: PublicationSpec }

/** Public documents that a worker keeps for one Publication. Portals may have different addresses for it. */
const VARIANTS_MAX = 4

/** Rewriting a large document takes tens of milliseconds, so visitors must not be able to cause it repeatedly. */
const documents = new WeakMap<PublicationSpec, BoundedMap<string, Promise<CompressedFile>>>()

/** The home page, which lists the published APIs. */
export const showCatalog: Handler = (visit) => {
  const { base, options } = visit
  const cards = listPublications(visit)
    .toSorted((a, b) => a.spec.title.localeCompare(b.spec.title, 'en'))
    .map(
      ({ name, spec }) =>
        html`<li class="card">
          <h2><a href="${base}apis/${name}">${spec.title}</a></h2>
          ${spec.summary !== undefined && html`<p>${spec.summary}</p>`} ${renderPlans(visit, spec)}
        </li>`,
    )
  const list = html`<ul class="cards">
    ${cards}
  </ul>`
  return page(visit, {
    body: html`<h1>${options.title}</h1>
      <p><a class="button" href="${base}account">Get an API key</a></p>
      ${cards.length > 0 ? list : html`<p class="muted">No APIs have been published yet.</p>`}`,
  })
}

/** Everything below `apis/`: reference pages and documents. */
export const showApi: Handler = async (visit) => {
  const [, name, suffix] = /^apis\/([^/]+)(\/openapi\.json)?$/.exec(visit.path) ?? []
  const publication = listPublications(visit).find((each) => each.name === name)
  if (publication === undefined) return notFound(visit)
  const { spec } = publication
  const access = resolveAccess(visit, spec)
  if (suffix === undefined) return referencePage(visit, publication, access)
  if (spec.openapi === undefined) return notFound(visit)
  const variants = documents.get(spec) ?? new BoundedMap(VARIANTS_MAX)
  documents.set(spec, variants)
  const variant = JSON.stringify(access)
  const file =
    variants.get(variant) ??
    variants.set(variant, compressFile('application/json', publicDocument(spec.openapi, access)))
  return sendFile(visit, await file, 'no-cache')
}

/** Everything below `viewer/`: the files of the viewer. */
export const showViewerFile: Handler = async (visit) => {
  const file = Object.values(await loadViewer()).find(({ hash }) => visit.path === `viewer/${hash}`)
  return file === undefined
    ? notFound(visit)
    : sendFile(visit, file, 'public, max-age=31536000, immutable')
}

async function referencePage(visit: Visit, { name, spec }: Publication, access: Access) {
  const { base } = visit
  const { origin, key } = access
  const url = `${base}apis/${name}/openapi.json`
  const address = origin !== null && spec.openapi === undefined && origin + access.toPublicPath('')
  const tokenUrl = findTokenUrl(visit, spec.api)
  const intro = html`<h1>${spec.title}</h1>
    ${spec.summary !== undefined && html`<p>${spec.summary}</p>`} ${renderPlans(visit, spec)}
    ${address !== false && html`<p>Base URL: <code>${address || '/'}</code></p>`}
    ${
      key !== null &&
      html`<p>
        Send your key in the ${key.in === 'header' ? 'header' : 'query parameter'}
        <code>${key.name}</code>. <a href="${base}account">Get an API key</a>
      </p>`
    }
    ${
      tokenUrl !== null &&
      html`<h2>Get an access token</h2>
        <p><a href="${base}account">Your account</a> shows your client ID and your API keys.</p>
        ${renderTokenSteps(tokenUrl, {})}`
    }`
  if (spec.openapi === undefined) return page(visit, { title: spec.title, body: intro })
  const { script, style } = await loadViewer()
  return page(visit, {
    title: spec.title,
    head: html`<link rel="stylesheet" href="${base}viewer/${style.hash}" />
      <script defer src="${base}viewer/${script.hash}"></script>`,
    body: html`${intro}
      <p><a href="${url}" download="${name}.json">Download the OpenAPI document</a></p>
      <div id="reference" data-url="${url}" ${origin !== null && html`data-try`}>
        <noscript><p class="notice">The reference needs JavaScript.</p></noscript>
      </div>`,
    policy: { 'connect-src': `'self' ${origin ?? ''}`.trim(), 'img-src': "'self' data: blob:" },
  })
}

/** Returns the token URLs of the published APIs that these Plans allow, each with the titles of its APIs. */
export function listTokenUrls(
  visit: Visit,
  plans: readonly string[],
): ReadonlyMap<string, readonly string[]> {
  const titles = new Map<string, string[]>()
  for (const { spec } of listPublications(visit)) {
    // A Plan that this gateway does not have may allow the API.
    const isAllowed = plans.some((name) => allowsApi(visit, name, spec.api) !== false)
    const url = isAllowed ? findTokenUrl(visit, spec.api) : null
    if (url !== null) titles.set(url, [...(titles.get(url) ?? []), spec.title])
  }
  return titles
}

/** Null: the Plan is unknown. */
function allowsApi({ services }: Visit, name: string, api: string): boolean | null {
  const plan = services.definitionsOf('Plan').get(name)?.spec as PlanSpec | undefined // Its kind says so.
  return plan === undefined ? null : (plan.access?.some((rule) => rule.api === api) ?? true)
}

function listPublications({ services, options }: Visit): readonly Publication[] {
  return [...services.definitionsOf('Publication').values()]
    .filter((each) => selects(options.catalog ?? {}, each))
    .map(({ name, spec }) => ({ name, spec: spec as PublicationSpec })) // Its kind says so.
}

/** Lists the Plans of the portal that allow calls to an API. */
function renderPlans(visit: Visit, { api }: PublicationSpec): Content {
  const badges = listOffers(visit.options).flatMap(({ name, title = name, access }) => {
    if (access === 'hidden' || allowsApi(visit, name, api) !== true) return []
    return html` <span class="badge">${title}</span>`
  })
  return badges.length > 0 && html`<p class="muted">Plans:${badges}</p>`
}
