import type { PortalOptions } from '../options.ts'
import { COLOR_DEFAULTS, contrastRatio } from '../settings.ts'

/** The style sheet of a portal. Its rules for elements have no specificity, so that those of a viewer win. */
export function renderStyleSheet({ colors }: PortalOptions): string {
  const { accent = COLOR_DEFAULTS.accent, header = COLOR_DEFAULTS.header } = colors ?? {}
  const onHeader =
    contrastRatio(header, '#ffffff') > contrastRatio(header, '#000000') ? '#fff' : '#000'
  return `:root { --accent: ${accent}; --header: ${header}; --on-header: ${onHeader}; }${RULES}`
}

const RULES = `
:root { --text: #1b2230; --muted: #535d6e; --line: #d9dee6; --shade: #f4f6f9; --danger: #b3261e; }
*, ::before, ::after { box-sizing: border-box; }
body.portal { margin: 0; background: #fff; color: var(--text); font: 1rem/1.55 system-ui, sans-serif; }
main { max-width: 62rem; margin: 0 auto; padding: 2rem 1rem 4rem; overflow-wrap: break-word; }
main.narrow { max-width: 30rem; }
main.wide { max-width: none; padding: 0; }
:where(h1) { margin: 0 0 .75rem; font-size: 1.9rem; line-height: 1.2; letter-spacing: -.02em; }
:where(h2) { margin: 2.5rem 0 .75rem; font-size: 1.3rem; line-height: 1.3; }
:where(h3) { margin: 1.5rem 0 .5rem; font-size: 1.05rem; }
:where(a) { color: var(--accent); }
:where(img) { max-width: 100%; }
:where(code, pre) { font: .9em/1.5 ui-monospace, monospace; }
:where(pre) { padding: .9rem 1rem; border-radius: .5rem; background: var(--shade); white-space: pre-wrap; overflow-wrap: anywhere; }
:where(table) { width: 100%; border-collapse: collapse; }
:where(th, td) { padding: .55rem .75rem .55rem 0; border-bottom: 1px solid var(--line); text-align: left; }
:where(th) { color: var(--muted); font-size: .85rem; }
:focus-visible { outline: 2px solid var(--accent); outline-offset: 2px; }
.align-center { text-align: center; }
.align-right { text-align: right; }
.muted { color: var(--muted); }

.top { display: flex; flex-wrap: wrap; align-items: center; justify-content: space-between; gap: 0 2rem; padding: .5rem max(1rem, 50% - 30rem); border-bottom: 1px solid var(--line); background: var(--header); }
.top a { padding: .5rem 0; color: var(--on-header); text-decoration: none; outline-color: currentColor; }
.top nav { display: flex; flex-wrap: wrap; gap: 0 1.5rem; }
.top nav a:hover, .top [aria-current=page] { text-decoration: underline 2px; text-underline-offset: .5em; }
.brand { display: flex; align-items: center; gap: .6rem; font-size: 1.15rem; font-weight: 650; }
.brand img { height: 1.9rem; }

.cards { display: grid; grid-template-columns: repeat(auto-fill, minmax(min(17rem, 100%), 1fr)); align-items: start; gap: 1rem; margin: 1rem 0; padding: 0; list-style: none; }
.card { padding: 1.25rem; border: 1px solid var(--line); border-radius: .75rem; }
.card > :first-child { margin-top: 0; }
.card > :last-child { margin-bottom: 0; }
.badge { padding: .15rem .6rem; border-radius: 1rem; background: var(--shade); color: var(--muted); font-size: .8rem; font-weight: 600; white-space: nowrap; }
.notice { margin: 1rem 0; padding: .75rem 1rem; border-left: 4px solid var(--accent); border-radius: .25rem; background: var(--shade); }
.notice.error { border-color: var(--danger); background: #fdf1f0; }
.button { display: inline-block; padding: .55rem 1.1rem; border: 1px solid var(--accent); border-radius: .5rem; background: var(--accent); color: #fff; font: inherit; font-weight: 600; text-align: center; text-decoration: none; cursor: pointer; }
.button:hover { filter: brightness(.93); }
.button.plain { border-color: #aab2c0; background: #fff; color: var(--text); }
.button.danger { border-color: var(--danger); background: var(--danger); }
.button:disabled { opacity: .7; cursor: progress; }
.narrow .button { width: 100%; }
[hidden] { display: none !important; }

.row { display: flex; flex-wrap: wrap; align-items: center; justify-content: space-between; gap: .5rem 1rem; }
.row > *, .row h1, .row h3, .row p { min-width: 0; margin: 0; }
.form { display: grid; grid-template-columns: 100%; justify-items: start; gap: .75rem; margin: 1rem 0; }
.field { display: grid; gap: .25rem; width: 100%; max-width: 30rem; font-weight: 600; }
.field input, .field textarea { width: 100%; padding: .55rem .75rem; border: 1px solid #7d8797; border-radius: .5rem; font: inherit; font-weight: 400; }
.check { display: flex; align-items: center; gap: .5rem; }
.check input { flex: none; width: 1.5rem; height: 1.5rem; margin: 0; accent-color: var(--accent); }
.form p { margin: 0; }
.portal-details { margin-top: .75rem; }
.portal-details summary { padding: .25rem 0; color: var(--accent); font-weight: 600; cursor: pointer; }
.command { user-select: all; }
.secret { margin: 1rem 0; font-size: 1rem; user-select: all; }
.quota { width: 100%; height: .6rem; border: 0; border-radius: .3rem; background: var(--line); appearance: none; overflow: hidden; }
.quota::-webkit-progress-bar { background: var(--line); }
.quota::-webkit-progress-value { background: var(--accent); }
.quota::-moz-progress-bar { background: var(--accent); }
.days { display: block; width: 100%; height: 7rem; margin: .75rem 0 .25rem; border-bottom: 1px solid var(--line); fill: var(--accent); }
.scroll { overflow-x: auto; font-size: .9rem; white-space: nowrap; }
`
