import { withHeaders, type Reply, type Setup, type WholeBody } from 'raftway/plugin'
import { optionsOf } from '#shared/registry/sections.ts'
import { findApi } from '#shared/routing/table.ts'
import { changeAccount, showAccount } from './account.ts'
import { allowSignUp, signUp } from './api-umbrella.ts'
import { showApi, showCatalog, showViewerFile } from './catalog.ts'
import { withoutOtherOrigins } from './forms.ts'
import { html } from './html.ts'
import { confirmCode, loginPage, logInWithOpenId, sendCode, showConfirmation } from './login.ts'
import { markdown } from './markdown.ts'
import {
  createAsset,
  messagePage,
  notFound,
  page,
  type Handler,
  type Site,
  type Visit,
} from './page.ts'
import { sendChallenge } from './proof.ts'
import { SCRIPT } from './script.ts'
import { renderStyleSheet } from './style.ts'
import type { plugin } from '../manifest.ts'

/** The request body of a form. @limit Developer portal */
const PORTAL_FORM_BYTES_MAX = 32_768
const FORM_BODY: WholeBody = { bytesMax: PORTAL_FORM_BYTES_MAX, whole: (body) => body }

/** The handlers by method, for each path after the base. `NAME/` stands for everything below it. */
const PATHS = new Map<string, Readonly<Record<string, Handler>>>([
  ['', { GET: showCatalog }],
  ['apis/', { GET: showApi }],
  ['viewer/', { GET: showViewerFile }],
  ['assets/', { GET: showAsset }],
  ['pages/', { GET: showOwnPage }],
  ['login', { GET: loginPage, POST: sendCode }],
  ['challenge', { GET: sendChallenge }],
  ['confirm', { GET: showConfirmation, POST: confirmCode }],
  ['openid', { GET: logInWithOpenId }],
  ['account', { GET: withoutOtherOrigins(showAccount), POST: changeAccount }],
  ['api-umbrella/v1/users', { POST: signUp, OPTIONS: allowSignUp }],
  ['api-umbrella/v1/users.json', { POST: signUp, OPTIONS: allowSignUp }],
])

const PAGE_ROUTE =
  /^(.*\/)(?:login|challenge|confirm|account|viewer|assets|(?:apis|pages)(?:\/[^/]+)?)\/$/

/** Serves the pages of a portal. Only logins and accounts need the control plane. */
export const setup: Setup<typeof plugin> = (options, host) => {
  const { api, team, plugins } = host

  const site: Site = {
    api,
    team,
    options,
    plugins,
    services: host,
    style: createAsset('css', renderStyleSheet(options)),
  }
  return {
    requestBody: () => FORM_BODY,
    respond(context) {
      const base = basePath(site, context.route?.path ?? '/')
      const path = context.exchange.path.slice(base.length)
      return dispatch({ ...site, context, base, path })
    },
  }
}

/** The path of a portal's home page, with a final slash. A page may have a route of its own, such as `login` with a rate limit. */
function basePath({ api, services }: Site, routePath: string): string {
  const own = withSlash(routePath).replace(/\/(openid|api-umbrella(\/v1(\/users)?)?)\/$/, '/')
  const home = PAGE_ROUTE.exec(own)?.[1]
  if (home === undefined) return own
  // Without a route above it, this is a portal at a path such as /account.
  const { routes = [], plugins } = findApi(services.current.table, api)?.definition.spec ?? {}
  const hasHome = routes.some(
    (route) =>
      withSlash(route.path) === home &&
      Boolean(optionsOf(route.plugins, 'portal') ?? optionsOf(plugins, 'portal')),
  )
  return hasHome ? home : own
}

function withSlash(path: string): string {
  return path.replace(/\/?$/, '/')
}

function dispatch(visit: Visit): Reply | Promise<Reply> {
  const { context, path } = visit
  const handlers = PATHS.get(path) ?? PATHS.get(path.replace(/\/.*/, '/'))
  if (handlers === undefined) return notFound(visit)
  const method = context.exchange.method === 'HEAD' ? 'GET' : context.exchange.method
  const handle = Object.hasOwn(handlers, method) ? handlers[method] : undefined
  if (handle !== undefined) return handle(visit)
  const reply = messagePage(
    visit,
    405,
    'Method not allowed',
    `This page does not accept ${method}.`,
  )
  const allowed = Object.keys(handlers).join(', ').replace('GET', 'GET, HEAD')
  return withHeaders(reply, { Allow: allowed })
}

function showAsset(visit: Visit): Reply {
  return [visit.style, SCRIPT].find(({ name }) => name === visit.path)?.reply ?? notFound(visit)
}

function showOwnPage(visit: Visit): Reply {
  const own = visit.options.pages?.find(({ name }) => visit.path === `pages/${name}`)
  if (own === undefined) return notFound(visit)
  return page(visit, {
    title: own.title,
    width: 'medium',
    body: html`<h1>${own.title}</h1>
      ${markdown(own.text)}`,
  })
}
