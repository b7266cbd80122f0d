import type { PortalOptions } from '../options.ts'
import { COLOR_DEFAULTS, contrastRatio } from '../settings.ts'

/** The lightest background of the dark theme. */
const DARK_SHADE = '#1a1f2b'

/** The style sheet of a portal, with a light and a dark theme. Its rules stay out of the viewer, which uses only its variables. */
export function renderStyleSheet({ colors }: PortalOptions): string {
  const { accent = COLOR_DEFAULTS.accent, header } = colors ?? {}
  const isDark =
    header !== undefined && contrastRatio(header, '#ffffff') > contrastRatio(header, '#000000')
  const bar =
    header === undefined
      ? '--header: var(--paper); --on-header: var(--text); --behind-logo: #fff;'
      : `--header: ${header}; --on-header: ${isDark ? '#fff' : '#000'};`
  return `:root {
  color-scheme: light dark; --accent: ${accent}; --on-accent: #fff; ${bar}
  --paper: #fff; --card: #fff; --shade: #f6f8fa; --text: #1a1f36; --muted: #545d70; --line: #e3e8ee; --edge: #8590a2;
  --danger: #b3261e; --good: #0b6b3a; --warning: #8a4b00; --terminal: #1a2136;
  --shadow: 0 1px 2px #1a1f360d, 0 2px 8px #1a1f360a;
  --sans: -apple-system, BlinkMacSystemFont, 'Segoe UI', Inter, Roboto, 'Helvetica Neue', Ubuntu, 'Noto Sans', Arial, sans-serif;
  --mono: ui-monospace, Menlo, Consolas, 'Liberation Mono', monospace;
}
@media (prefers-color-scheme: dark) {
  :root {
    --accent: ${lighten(accent)}; --on-accent: #0f121a;
    --paper: #0f121a; --card: #151923; --shade: ${DARK_SHADE}; --text: #e8ebf2; --muted: #a3acbd; --line: #2a3140; --edge: #6b7588;
    --danger: #ff9a90; --good: #6fd79b; --warning: #f2bd6b; --terminal: #1c2334; --shadow: none;
  }
}${RULES}`
}

/** Mixes a color with white until it is easy to read in the dark theme. */
function lighten(color: string): string {
  const channels = [1, 3, 5].map((at) => Number.parseInt(color.slice(at, at + 2), 16))
  const mixes = Array.from({ length: 21 }, (_, step) => {
    const mixed = channels.map((value) => Math.round(value + ((255 - value) * step) / 20))
    return `#${Buffer.from(mixed).toString('hex')}`
  })
  return mixes.find((each) => contrastRatio(each, DARK_SHADE) >= 6.5) ?? '#ffffff'
}

const RULES = `
*, ::before, ::after { box-sizing: border-box; }
body.portal { margin: 0; background: var(--paper); color: var(--text); font: 1rem/1.6 var(--sans); -webkit-font-smoothing: antialiased; }

.portal-header {
  display: flex; flex-wrap: wrap; align-items: center; justify-content: space-between; gap: 0 2rem;
  padding: 0 max(1.25rem, 50% - 32rem); border-bottom: 1px solid var(--line); background: var(--header);
  &:has(+ .wide) { padding: 0 1.25rem; }
  & a { padding: 1rem 0; color: var(--on-header); text-decoration: none; outline-color: currentColor; }
  & nav { display: flex; flex-wrap: wrap; gap: 0 1.5rem; font-size: .875rem; font-weight: 600; }
  & nav a { padding: 1.15rem 0 calc(1.15rem - 2px); border-bottom: 2px solid transparent; }
  & nav a:hover, & nav [aria-current=page] { border-color: currentColor; }
  & .brand { display: flex; align-items: center; gap: .6rem; font-size: 1.0625rem; font-weight: 700; letter-spacing: -.01em; }
  & img { max-width: 12rem; height: 1.75rem; border-radius: .25rem; background: var(--behind-logo, none); }
}

.portal-page {
  max-width: 66.5rem; margin: 0 auto; padding: 3rem 1.25rem 5rem; overflow-wrap: break-word;
  &.medium { max-width: 48rem; }
  &.narrow { max-width: 27rem; margin: 4.5rem auto; padding: 2.25rem; border: 1px solid var(--line); border-radius: .875rem; background: var(--card); box-shadow: var(--shadow); }
  &.wide { max-width: none; padding: 1.5rem 1.25rem; border-bottom: 1px solid var(--line); background: var(--shade); }
  &.narrow h1, &.wide h1 { font-size: 1.5rem; }
  &.wide .lead { font-size: 1rem; }
  &.narrow .button { width: 100%; }
  &.narrow > :last-child { margin-bottom: 0; }

  & h1 { margin: 0 0 .5rem; font-size: 2rem; line-height: 1.2; letter-spacing: -.025em; }
  & h2 { margin: 3rem 0 .5rem; font-size: 1.3125rem; line-height: 1.3; letter-spacing: -.015em; }
  & h3 { margin: 1.75rem 0 .5rem; font-size: 1.0625rem; line-height: 1.4; }
  & p { margin: .75rem 0; }
  & a { color: var(--accent); text-decoration-color: color-mix(in srgb, currentColor 35%, transparent); text-underline-offset: .2em; }
  & a:hover { text-decoration-color: currentColor; }
  & img { max-width: 100%; }
  & code { padding: .1em .35em; border: 1px solid var(--line); border-radius: .3rem; background: var(--shade); font: .85em var(--mono); }
  & pre { margin: 1rem 0; padding: 1rem; border-radius: .5rem; background: var(--terminal); color: #e9eefb; font: .8125rem/1.7 var(--mono); white-space: pre-wrap; overflow-wrap: anywhere; }
  & pre code { padding: 0; border: 0; background: none; font: inherit; }
  & blockquote { margin: 1rem 0; padding: 0 1rem; border-left: 3px solid var(--line); color: var(--muted); }
  & table { width: 100%; border-collapse: collapse; font-size: .875rem; }
  & :is(th, td) { padding: .6rem 1rem .6rem 0; border-bottom: 1px solid var(--line); text-align: left; }
  & th { color: var(--muted); font-size: .8125rem; font-weight: 600; }
  & :focus-visible { outline: 2px solid var(--accent); outline-offset: 2px; }
  & [hidden] { display: none !important; }
  & .align-center { text-align: center; }
  & .align-right { text-align: right; }
  & .muted { color: var(--muted); }
  & .lead { margin: 0; color: var(--muted); font-size: 1.1875rem; line-height: 1.5; }
  & .row { display: flex; flex-wrap: wrap; align-items: center; justify-content: space-between; gap: .75rem 1rem; }
  & .row > *, & .row :is(h1, h3, p) { min-width: 0; margin: 0; }
  & .actions { display: flex; flex-wrap: wrap; gap: .75rem; margin: 1.5rem 0 0; }
  & .row .actions { margin: 0; }
  & .meta { display: flex; flex-wrap: wrap; align-items: baseline; gap: .4rem 2rem; margin-top: .75rem; color: var(--muted); font-size: .875rem; }
  & div.meta p { margin: 0; }

  & .hero { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(22rem, 100%), 1fr)); align-items: center; gap: 2rem 4rem; padding: 1rem 0; }
  & .hero h1 { margin-bottom: .75rem; font-size: clamp(2rem, 5vw, 2.75rem); }
  & .hero .code { margin: 0; box-shadow: 0 12px 32px #1a1f3626; }

  & .cards { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(19rem, 100%), 1fr)); gap: 1rem; margin: 1rem 0; padding: 0; list-style: none; }
  & .card { position: relative; padding: 1.25rem 1.375rem; border: 1px solid var(--line); border-radius: .75rem; background: var(--card); box-shadow: var(--shadow); font-size: .9375rem; }
  & .card > :first-child { margin-top: 0; }
  & .card > :last-child { margin-bottom: 0; }
  & .card p { margin: .4rem 0; }
  & :is(.plan, .entry) { display: flex; flex-direction: column; }
  & .card .end { margin: auto 0 0; padding-top: .75rem; }
  & .entry:hover { border-color: var(--accent); }
  & .entry h3 { margin-bottom: 0; }
  & .entry h3 a { text-decoration: none; }
  & .entry h3 a::after { content: ''; position: absolute; inset: 0; }
  & .plan .form { margin: .5rem 0 0; }
  & .plan .button { width: 100%; }
  & .facts { margin: .75rem 0 0; border-top: 1px solid var(--line); }
  & .facts dt { margin: .875rem 0 .25rem; color: var(--muted); font-size: .8125rem; font-weight: 600; }
  & .facts dd { position: relative; margin: .2rem 0; padding-left: 1.4rem; }
  & .facts dd::before { content: ''; position: absolute; top: .45em; left: .1rem; width: .7rem; height: .4rem; border: solid var(--accent); border-width: 0 0 2px 2px; rotate: -45deg; }
  & .cards:has(> .entry:only-child) { max-width: 31.5rem; }
  & .keys { grid-template-columns: 100%; }
  & .badge { --tone: var(--muted); padding: .1rem .5rem; border-radius: .375rem; background: color-mix(in srgb, var(--tone) 11%, var(--card)); color: var(--tone); font-size: .75rem; font-weight: 600; white-space: nowrap; }
  & .badge.good { --tone: var(--good); }
  & .notice { --tone: var(--accent); margin: 1.25rem 0; padding: .75rem 1rem; border: 1px solid color-mix(in srgb, var(--tone) 30%, var(--paper)); border-radius: .5rem; background: color-mix(in srgb, var(--tone) 7%, var(--paper)); font-size: .9375rem; }
  & .notice.error { --tone: var(--danger); }
  & .warning { --tone: var(--warning); }

  & .code { margin: 1rem 0; border: 1px solid #ffffff14; border-radius: .625rem; background: var(--terminal); overflow: hidden; }
  & .code figcaption { display: flex; align-items: center; justify-content: space-between; gap: 1rem; min-height: 2.5rem; padding: .3rem .5rem .3rem 1rem; background: #ffffff0f; color: #c3cbe0; font-size: .8125rem; }
  & .code a { color: #fff; font-weight: 600; }
  & .code pre { margin: 0; }
  & .code :focus-visible { outline-color: #fff; }
  & .copy { flex: none; padding: .2rem .65rem; border: 1px solid #ffffff33; border-radius: .375rem; background: none; color: #fff; font: inherit; font-weight: 600; cursor: pointer; }
  & .copy:hover { background: #ffffff1f; }
  & :is(.command, .secret) { user-select: all; }
  & .secret { font-size: .9375rem; }

  & .button { display: inline-block; padding: .5rem 1rem; border: 1px solid var(--accent); border-radius: .5rem; background: var(--accent); box-shadow: var(--shadow); color: var(--on-accent); font: 600 .9375rem/1.5 var(--sans); text-align: center; text-decoration: none; cursor: pointer; }
  & .button:hover { filter: brightness(.95); }
  & .button.plain { border-color: color-mix(in srgb, var(--edge) 55%, var(--card)); background: var(--card); color: var(--text); }
  & .button.danger { border-color: var(--danger); background: var(--danger); }
  & .button:disabled { opacity: .7; cursor: progress; }
  & .form { display: grid; grid-template-columns: 100%; justify-items: start; gap: .75rem; margin: 1.25rem 0; }
  & .row > .form, & .form p { margin: 0; }
  & .form p:empty { margin-top: -.75rem; }
  & .field { display: grid; gap: .35rem; width: 100%; max-width: 30rem; font-size: .875rem; font-weight: 600; }
  & .field :is(input, textarea) { width: 100%; padding: .5rem .75rem; border: 1px solid var(--edge); border-radius: .5rem; background: var(--paper); color: inherit; font: 1rem/1.5 var(--sans); }
  & .check { display: flex; align-items: center; gap: .6rem; min-height: 1.5rem; font-size: .875rem; }
  & .check input { flex: none; width: 1.125rem; height: 1.125rem; margin: 0; accent-color: var(--accent); }
  & details { margin-top: .5rem; }
  & summary { width: fit-content; padding: .25rem 0; color: var(--accent); font-size: .875rem; font-weight: 600; cursor: pointer; }

  & .quota { width: 100%; height: .5rem; border: 0; border-radius: .25rem; background: var(--line); appearance: none; overflow: hidden; }
  & .quota::-webkit-progress-bar { background: var(--line); }
  & .quota::-webkit-progress-value { background: var(--accent); }
  & .quota::-moz-progress-bar { background: var(--accent); }
  & .days { display: block; width: 100%; height: 7rem; margin: .75rem 0 .25rem; border-bottom: 1px solid var(--line); fill: var(--accent); }
  & .scroll { overflow-x: auto; white-space: nowrap; }
}

@media (max-width: 40rem) {
  .portal-header .brand { padding: .75rem 0; }
  .portal-header nav a { padding: .75rem 0; }
  .portal-page { padding-top: 1.75rem; }
  .portal-page.narrow { margin: 0 auto; padding: 2rem 1.25rem; border: 0; background: none; box-shadow: none; }
  .portal-page h2 { margin-top: 2.25rem; }
}
`
