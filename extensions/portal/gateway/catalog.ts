import { html } from './html.ts'
import { notFound, page, type Handler } from './page.ts'

/** The home page, which lists the published APIs. */
export const showCatalog: Handler = (visit) =>
  page(visit, {
    body: html`<h1>${visit.options.title}</h1>
      <p><a class="button" href="${visit.base}account">Get an API key</a></p>`,
  })

/** Everything below `apis/`: reference pages and documents. */
export const showApi: Handler = notFound

/** Everything below `viewer/`: the files of the viewer. */
export const showViewerFile: Handler = notFound
