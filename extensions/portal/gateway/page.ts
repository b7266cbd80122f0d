import { hash } from 'node:crypto'
import {
  encodeHeaderValue,
  reply,
  type PluginServices,
  type PluginSite,
  type Reply,
  type RequestContext,
} from 'raftway/plugin'
import type { PortalOptions } from '../options.ts'
import { html, type Content } from './html.ts'

/** A portal, as a worker has compiled it. */
export type Site = {
  /** The API that serves the portal. */
  readonly api: string
  readonly team: string
  readonly options: PortalOptions
  readonly services: PluginServices
  readonly style: Asset
  /** The options of all plugins of the route. */
  readonly plugins: PluginSite['plugins']
}

/** A request to a portal. */
export type Visit = Site & {
  readonly context: RequestContext
  /** The path of the home page. It starts and ends with a slash. */
  readonly base: string
  /** The path after `base`, as received: `apis/petstore`. */
  readonly path: string
}

/** Responds to a request for a path of the portal. */
export type Handler = (visit: Visit) => Reply | Promise<Reply>

export type Page = {
  /** Plain text. Omitted: only the title of the portal. */
  readonly title?: string
  /** The content of `<main>`, with its `<h1>`. */
  readonly body: Content
  readonly status?: number
  /** Scripts and style sheets. */
  readonly head?: Content
  /** `narrow` for a form, `medium` for a text. */
  readonly width?: 'narrow' | 'medium'
  /** Fills the window below `body`, and brings its own `<main>` and styles. */
  readonly viewer?: Content
  /** Adds or replaces directives of the content security policy. */
  readonly policy?: Readonly<Record<string, string>>
}

/** A file that browsers may keep. Its `name` contains a hash of its content. */
export type Asset = { readonly name: string; readonly reply: Reply }

const POLICY = {
  'default-src': "'none'",
  'script-src': "'self'",
  'style-src': "'self'",
  'img-src': "'self' data:",
  'connect-src': "'self'",
  'form-action': "'self'",
  'base-uri': "'none'",
  'frame-ancestors': "'none'",
}

/** Headers for every response of a portal. With `no-referrer`, browsers would send forms with `Origin: null`. */
export const SAFETY_HEADERS = {
  'X-Content-Type-Options': 'nosniff',
  'Referrer-Policy': 'same-origin',
}
export const NO_STORE = { 'Cache-Control': 'no-store' }

/** Returns a page in the layout of the portal. No cache stores it. */
export function page(visit: Visit, content: Page): Reply {
  const { base, options, style } = visit
  const { title, body, status = 200, head, width = '', viewer, policy } = content
  const { text } = html`<!doctype html>
    <html lang="en">
      <head>
        <meta charset="utf-8" />
        <meta name="viewport" content="width=device-width, initial-scale=1" />
        <title>${title === undefined ? options.title : `${title} · ${options.title}`}</title>
        <link rel="icon" href="${options.logo ?? 'data:,'}" />
        <link rel="stylesheet" href="${base}${style.name}" />
        ${head}
      </head>
      <body class="portal">
        <header class="portal-header">
          <a class="brand" href="${base}">
            ${options.logo !== undefined && html`<img src="${options.logo}" alt="" />`}
            ${options.title}
          </a>
          <nav aria-label="Portal">${navigation(visit)}</nav>
        </header>
        ${
          viewer === undefined
            ? html`<main class="portal-page ${width}">${body}</main>`
            : html`<section class="portal-page wide" aria-label="Overview">${body}</section>
                ${viewer}`
        }
      </body>
    </html>`
  const directives = Object.entries({ ...POLICY, ...policy }).map((each) => each.join(' '))
  const headers = {
    'Content-Type': 'text/html; charset=utf-8',
    'Content-Security-Policy': encodeHeaderValue(directives.join('; ')),
    ...SAFETY_HEADERS,
    ...NO_STORE,
  }
  return reply({ status, headers, body: text })
}

/** Returns a page that only has a message. No cache stores it, whatever other plugins set. */
export function messagePage(visit: Visit, status: number, title: string, message: Content): Reply {
  const body = html`<h1>${title}</h1>
    <p>${message}</p>`
  return { ...page(visit, { title, status, width: 'narrow', body }), isLogin: true }
}

/** The page for an unknown path. */
export function notFound(visit: Visit): Reply {
  const message = html`This page does not exist. Go to the <a href="${visit.base}">home page</a>.`
  return messagePage(visit, 404, 'Page not found', message)
}

/** Sends the browser to a path of this host, with GET. No cache stores it, whatever other plugins set. */
export function redirect(path: string): Reply {
  const headers = { Location: encodeHeaderValue(path), ...NO_STORE }
  return { ...reply({ status: 303, headers }), isLogin: true }
}

/** Returns a style sheet or a script, named `assets/HASH.EXTENSION`. */
export function createAsset(extension: 'css' | 'js', text: string): Asset {
  const type = extension === 'css' ? 'text/css' : 'text/javascript'
  const headers = {
    'Content-Type': `${type}; charset=utf-8`,
    'Cache-Control': 'public, max-age=31536000, immutable',
    ...SAFETY_HEADERS,
  }
  return {
    name: `assets/${hash('sha256', text).slice(0, 16)}.${extension}`,
    reply: reply({ headers, body: text }),
  }
}

function navigation({ base, path, options }: Visit): Content {
  const link = (to: string, title: string, isCurrent: boolean) =>
    html`<a href="${base}${to}" aria-current="${isCurrent ? 'page' : 'false'}">${title}</a>`
  return [
    link('', 'APIs', /^(apis\/|$)/.test(path)),
    (options.pages ?? []).map(({ name, title }) =>
      link(`pages/${name}`, title, path === `pages/${name}`),
    ),
    link('account', 'Account', /^(account|login|confirm)$/.test(path)),
  ]
}
