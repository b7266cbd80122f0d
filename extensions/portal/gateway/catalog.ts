import { BoundedMap } from '#shared/base/bounded-map.ts'
import type { PublicationSpec } from '../publication.ts'
import { listOffers, type Offer } from '../settings.ts'
import { compressFile, sendFile, type CompressedFile } from './compressed-file.ts'
import { renderFirstRequests } from './first-request.ts'
import { html, type Content } from './html.ts'
import { notFound, page, type Handler, type Visit } from './page.ts'
import { renderPlanCard } from './plan-cards.ts'
import { findRules, listPublications, mergeRules, type Publication } from './publications.ts'
import { resolveAccess, publicDocument, type Access } from './published.ts'
import { renderScript } from './script.ts'
import { findTokenUrl, renderTokenSteps } from './tokens.ts'
import { loadViewer } from './viewer.ts'

/** Public documents that a worker keeps for one Publication. Portals may have different addresses for it. */
const VARIANTS_MAX = 4

/** Rewriting a large document takes tens of milliseconds, so visitors must not be able to cause it repeatedly. */
const documents = new WeakMap<PublicationSpec, BoundedMap<string, Promise<CompressedFile>>>()

/** The home page, which lists the published APIs and the Plans that allow them. */
export const showCatalog: Handler = (visit) => {
  const { base, options } = visit
  const publications = listPublications(visit)
  const cards = publications.map(
    ({ name, spec }) =>
      html`<li class="card entry">
        <h3><a href="${base}apis/${name}">${spec.title}</a></h3>
        ${spec.summary !== undefined && html`<p class="muted">${spec.summary}</p>`}
        <div class="end muted">${renderPlans(visit, spec)}</div>
      </li>`,
  )
  const offers = listOffersFor(
    visit,
    publications.map(({ spec }) => spec.api),
  )
  const [command] = renderFirstRequests(
    visit,
    offers.map(({ name }) => name),
    { countMax: 1 },
  )
  return page(visit, {
    head: renderScript(visit),
    body: html`<div class="hero">
        <div>
          <h1>${options.title}</h1>
          <p class="lead">Read the reference, get a key, and send your first request.</p>
          <p class="actions"><a class="button" href="${base}account">Get an API key</a></p>
        </div>
        ${command !== undefined && html`<div>${command}</div>`}
      </div>
      <h2>APIs</h2>
      ${
        cards.length > 0
          ? html`<ul class="cards">
              ${cards}
            </ul>`
          : html`<p class="muted">No APIs have been published yet.</p>`
      }
      ${
        offers.length > 0 &&
        html`<h2>Plans</h2>
          <ul class="cards">
            ${offers.map((offer) => renderPlanCard(visit, offer))}
          </ul>`
      }`,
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

/** Everything below `viewer/`: the script of the viewer. */
export const showViewerFile: Handler = async (visit) => {
  const file = await loadViewer()
  return visit.path === `viewer/${file.hash}`
    ? sendFile(visit, file, 'public, max-age=31536000, immutable')
    : notFound(visit)
}

async function referencePage(visit: Visit, { name, spec }: Publication, access: Access) {
  const { base } = visit
  const { origin, key } = access
  const url = `${base}apis/${name}/openapi.json`
  const hasDocument = spec.openapi !== undefined
  const address = origin !== null && !hasDocument && origin + access.toPublicPath('')
  const tokenUrl = findTokenUrl(visit, spec.api)
  const body = html`<div class="row">
      <div>
        <h1>${spec.title}</h1>
        ${spec.summary !== undefined && html`<p class="lead">${spec.summary}</p>`}
      </div>
      ${key !== null && html`<a class="button" href="${base}account">Get an API key</a>`}
    </div>
    <div class="meta">
      ${renderPlans(visit, spec)}
      ${address !== false && html`<p>Base URL: <code>${address || '/'}</code></p>`}
      ${key !== null && html`<p>Send your key in the ${key.in === 'header' ? 'header' : 'query parameter'} <code>${key.name}</code></p>`}
      ${hasDocument && html`<p><a href="${url}" download="${name}.json">Download the OpenAPI document</a></p>`}
    </div>
    ${
      tokenUrl !== null &&
      html`<h2>Get an access token</h2>
        <p><a href="${base}account">Your account</a> shows your client ID and your API keys.</p>
        ${renderTokenSteps(tokenUrl, {})}`
    }
    ${hasDocument && html`<noscript><p class="notice">The reference needs JavaScript.</p></noscript>`}`
  const head = renderScript(visit)
  if (!hasDocument) return page(visit, { title: spec.title, head, width: 'medium', body })
  return page(visit, {
    title: spec.title,
    head: html`${head}
      <script defer src="${base}viewer/${(await loadViewer()).hash}"></script>`,
    body,
    viewer: html`<div id="reference" data-url="${url}" ${origin !== null && html`data-try`}></div>`,
    policy: {
      // The viewer adds style elements and attributes. No style can load anything from another host.
      'style-src': "'self' 'unsafe-inline'",
      'connect-src': `'self' ${origin ?? ''}`.trim(),
      'img-src': "'self' data: blob:",
    },
  })
}

/** Returns the token URLs of the published APIs that these Plans allow, each with the titles of its APIs. */
export function listTokenUrls(
  visit: Visit,
  plans: readonly string[],
): ReadonlyMap<string, readonly string[]> {
  const titles = new Map<string, string[]>()
  for (const { spec } of listPublications(visit)) {
    const isAllowed = mergeRules(visit, plans, spec.api).length > 0
    const url = isAllowed ? findTokenUrl(visit, spec.api) : null
    if (url !== null) titles.set(url, [...(titles.get(url) ?? []), spec.title])
  }
  return titles
}

/** The Plans that visitors may choose, and that allow calls to one of these APIs. */
function listOffersFor(visit: Visit, apis: readonly string[]): readonly Offer[] {
  return listOffers(visit.options).filter(
    ({ name, access }) =>
      access !== 'hidden' && apis.some((api) => (findRules(visit, name, api) ?? []).length > 0),
  )
}

function renderPlans(visit: Visit, { api }: PublicationSpec): Content {
  const badges = listOffersFor(visit, [api]).map(
    ({ name, title = name }) => html` <span class="badge">${title}</span>`,
  )
  return badges.length > 0 && html`<p>Plans:${badges}</p>`
}
