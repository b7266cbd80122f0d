// The viewer of OpenAPI documents is Swagger UI. It needs no inline styles, and it sanitizes descriptions with DOMPurify.
import { readFile } from 'node:fs/promises'
import { VIEWER_FILES } from '../manifest.ts'
import { compressFile, type CompressedFile } from './compressed-file.ts'

type Viewer = { readonly script: CompressedFile; readonly style: CompressedFile }

let viewer: Promise<Viewer> | null = null

/** Reads and compresses the files of the viewer, when the first visitor needs them. After a failure, the next call tries again. */
export function loadViewer(): Promise<Viewer> {
  viewer ??= readViewer().catch((error: unknown) => {
    viewer = null
    throw error
  })
  return viewer
}

async function readViewer(): Promise<Viewer> {
  const [script, style] = VIEWER_FILES
  return {
    script: await compressFile('text/javascript', `${await read(script)}\n;${START}`),
    style: await compressFile('text/css', `${await read(style)}\n${STYLE}`),
  }
}

function read(file: string): Promise<string> {
  const isBundled = !import.meta.url.endsWith('.ts')
  return readFile(
    new URL(isBundled ? `files/${file}` : import.meta.resolve(file), import.meta.url),
    'utf8',
  )
}

const START = `{
  const node = document.getElementById('reference')
  const { url } = node.dataset
  // The viewer leaves some controls without a name for screen readers, or with one that differs from their text.
  const label = (selector, nameOf) => {
    for (const each of node.querySelectorAll(selector)) each.setAttribute('aria-label', nameOf(each))
  }
  new MutationObserver(() => {
    node.querySelector('main')?.setAttribute('role', 'region')
    label('main', () => 'Operations')
    label('.close-modal', () => 'Close')
    label('.modal-btn', (each) => each.textContent)
    label('[data-param-name] :is(input, select, textarea)', (each) => each.closest('[data-param-name]').dataset.paramName)
    label('[data-property-name] :is(input, select, textarea)', (each) => each.closest('[data-property-name]').dataset.propertyName)
    label('.body-param__text', () => 'Request body')
    label('.examples-select select', () => 'Example')
  }).observe(node, { childList: true, subtree: true })
  fetch(url).then((response) => response.ok ? response.json() : Promise.reject()).then((spec) => {
    const mayTry = 'try' in node.dataset
    SwaggerUIBundle({
      domNode: node,
      spec,
      deepLinking: true,
      validatorUrl: null,
      // Thousands of open entries take seconds to render.
      docExpansion: Object.keys(spec.paths ?? {}).length > 100 ? 'none' : 'list',
      defaultModelsExpandDepth: -1,
      // The highlighter has too little contrast, and is slow for large responses.
      syntaxHighlight: false,
      ...(mayTry ? {} : { supportedSubmitMethods: [] }),
      // A document may describe the portal's own paths, which must not get the visitor's session.
      requestInterceptor: (request) => Object.assign(request, { credentials: 'omit' }),
      plugins: [({ React }) => ({
        components: {
          // A link inside a button is not accessible. Opening an operation still puts it into the address.
          DeepLink: ({ text }) => React.createElement('span', null, text),
          // The page has its own heading, and there is only one server.
          InfoContainer: ({ getComponent }) =>
            React.createElement('div', { className: 'info' }, React.createElement(getComponent('Markdown', true), { source: spec.info?.description })),
          ServersContainer: () => mayTry &&
            React.createElement('p', null, 'Base URL: ', React.createElement('code', null, new URL(spec.servers[0].url, location).href)),
        },
      })],
    })
  }).catch(() => { node.textContent = 'The reference could not be loaded. Reload the page to try again.' })
}`

/** Fits the viewer into the page, and raises its contrast to what WCAG requires. */
const STYLE = `
.swagger-ui .wrapper { padding: 0; }
.swagger-ui main { padding: 0; }
.swagger-ui .highlight-code > .microlight { padding-bottom: 3rem; }
.swagger-ui .response-col_links pre { padding: 0; background: none; overflow-wrap: normal; }
@media (max-width: 40rem) { .swagger-ui .response-col_links { display: none; } }
.swagger-ui .info { margin: 1.5rem 0; }
.swagger-ui .scheme-container { padding: 1rem; border-radius: .5rem; background: var(--shade); box-shadow: none; }
.swagger-ui .scheme-container .schemes { align-items: center; }
.swagger-ui .scheme-container p { margin: 0; overflow-wrap: anywhere; }
.swagger-ui .info a, .swagger-ui .renderedMarkdown a { color: var(--accent); font-size: inherit; }
.swagger-ui .opblock.opblock-get .opblock-summary-method { background: #1763b8; }
.swagger-ui .opblock.opblock-post .opblock-summary-method { background: #17734a; }
.swagger-ui .opblock.opblock-put .opblock-summary-method { background: #9a5700; }
.swagger-ui .opblock.opblock-patch .opblock-summary-method { background: #0d7063; }
.swagger-ui .opblock.opblock-delete .opblock-summary-method { background: var(--danger); }
.swagger-ui .opblock.opblock-deprecated { opacity: 1; }
.swagger-ui .opblock.opblock-deprecated .opblock-summary-method { background: var(--muted); }
.swagger-ui .btn.authorize { border-color: var(--accent); color: var(--accent); }
.swagger-ui .btn.execute { border-color: var(--accent); background: var(--accent); }
.swagger-ui .btn.cancel { border-color: var(--danger); color: var(--danger); }
.swagger-ui .parameter__name.required::after, .swagger-ui .parameter__name.required span { color: var(--danger); }
.swagger-ui :is(.parameter__in, .parameter__extension, .prop-format, .response-col_status .response-undocumented) { color: var(--muted); }
.swagger-ui .response-control-media-type__accept-message { color: #17734a; }
.swagger-ui .download-contents { background: var(--muted); }
`
