// The viewer of OpenAPI documents is Scalar. It sanitizes descriptions, and all of its features that use other hosts are turned off.
import { readFile } from 'node:fs/promises'
import { compressFile, type CompressedFile } from './compressed-file.ts'

/** One script, which contains its styles. `prebuiltDependencies` in package.json puts it into the bundle. */
const VIEWER_FILE = '@scalar/api-reference/dist/browser/standalone.js'

let viewer: Promise<CompressedFile> | null = null

/** Reads and compresses the script of the viewer, when the first visitor needs it. After a failure, the next call tries again. */
export function loadViewer(): Promise<CompressedFile> {
  viewer ??= readViewer().catch((error: unknown) => {
    viewer = null
    throw error
  })
  return viewer
}

async function readViewer(): Promise<CompressedFile> {
  // The package does not export this file, so it is found from the main entry.
  const url = import.meta.url.endsWith('.ts')
    ? new URL(`../../../${VIEWER_FILE}`, import.meta.resolve('@scalar/api-reference'))
    : new URL(`files/${VIEWER_FILE}`, import.meta.url)
  const library = (await readFile(url, 'utf8')).replace(/^\/\/# sourceMappingURL=.*/m, '')
  return compressFile('text/javascript', `${PREPARE}\n${library}\n;${START}`)
}

/** Otherwise the viewer's copy of zod tests whether it may use `eval`, which browsers report as a violation of the policy. */
const PREPARE = 'globalThis.__zod_globalConfig = { jitless: true };'

/** Gives the viewer the colors and fonts of the portal, and the contrast that WCAG requires. */
const STYLE = `
:root, .light-mode, .dark-mode {
  --scalar-font: var(--sans); --scalar-font-code: var(--mono);
  --scalar-radius: .375rem; --scalar-radius-lg: .5rem; --scalar-radius-xl: .625rem; --scalar-border-width: 1px;
  --scalar-background-1: var(--paper); --scalar-background-2: var(--shade); --scalar-background-3: var(--line);
  --scalar-background-accent: color-mix(in srgb, var(--accent) 10%, var(--paper));
  --scalar-color-1: var(--text); --scalar-color-2: var(--muted); --scalar-color-3: var(--muted);
  --scalar-color-accent: var(--accent); --scalar-link-color: var(--accent); --scalar-border-color: var(--line);
  --scalar-button-1: var(--accent); --scalar-button-1-hover: var(--accent); --scalar-button-1-color: var(--on-accent);
  --scalar-color-green: var(--good); --scalar-color-red: var(--danger); --scalar-color-orange: var(--warning); --scalar-color-yellow: var(--warning);
  --scalar-color-blue: #1756b8; --scalar-color-purple: #6b35c9;
  --scalar-sidebar-background-1: var(--paper); --scalar-sidebar-border-color: var(--line);
  --scalar-sidebar-color-1: var(--text); --scalar-sidebar-color-2: var(--muted); --scalar-sidebar-color-active: var(--accent);
  --scalar-sidebar-item-hover-background: var(--shade); --scalar-sidebar-item-active-background: var(--shade);
  --scalar-sidebar-search-background: var(--paper); --scalar-sidebar-search-border-color: var(--line); --scalar-sidebar-search-color: var(--muted);
}
/* The viewer shows requests in its dark mode, whatever the theme is. */
.light-mode .dark-mode {
  --paper: #1a2136; --shade: #1a2136; --line: #343d58; --text: #e9eefb; --muted: #b4bdd4;
  --good: #6fd79b; --danger: #ff9a90; --warning: #f2bd6b; --accent: #e9eefb; --on-accent: #1a2136;
}
.dark-mode { --scalar-color-blue: #8fbaff; --scalar-color-purple: #c9adff; }
/* A description keeps its class attributes, and the viewer's own classes could lay a link over the whole page. */
.scalar-app .markdown { contain: paint; }
/* The page has its own heading. */
.scalar-app .introduction-section .section-header-wrapper { display: none; }
.scalar-app .section { padding-block: 2.5rem; }
`

const START = `{
  const node = document.getElementById('reference')
  Scalar.createApiReference(node, {
    url: node.dataset.url,
    baseServerURL: location.origin,
    hideTestRequestButton: !('try' in node.dataset),
    // A document may describe the portal's own paths, which must not get the visitor's session.
    customFetch: (input, options) => fetch(input, { ...options, credentials: 'omit' }),
    theme: 'none',
    customCss: ${JSON.stringify(STYLE)},
    hideDarkModeToggle: true,
    documentDownloadType: 'none',
    persistAuth: false,
    // Each of these would use a service of Scalar.
    proxyUrl: '',
    withDefaultFonts: false,
    telemetry: false,
    agent: { disabled: true },
    mcp: { disabled: true },
    hideClientButton: true,
    showDeveloperTools: 'never',
  })
  const repair = (selector, change) => document.querySelectorAll(selector).forEach(change)
  new MutationObserver(() => {
    // The placeholder of the viewer looks like a real key.
    repair('input[placeholder^=QUxM]', (each) => (each.placeholder = 'Paste it here'))
    // The viewer leaves some controls without the state or the name that screen readers need.
    repair('[role=combobox]:not([aria-expanded])', (each) => each.setAttribute('aria-expanded', each.matches('input[aria-controls]')))
    repair('button[role=none]', (each) => each.removeAttribute('role'))
    repair('.cm-content:not([aria-label])', (each) => each.setAttribute('aria-label', 'Body'))
    repair('button[aria-controls]', (each) => {
      if (each.matches('[class*=copy-button]') && !document.getElementById(each.getAttribute('aria-controls'))) each.removeAttribute('aria-controls')
    })
  }).observe(document.body, { childList: true, subtree: true })
}`
