// The script of the documentation pages, which nodes render. The pages are readable without it.
import hljs from 'highlight.js/lib/core'
import bash from 'highlight.js/lib/languages/bash'
import http from 'highlight.js/lib/languages/http'
import ini from 'highlight.js/lib/languages/ini'
import json from 'highlight.js/lib/languages/json'
import nginx from 'highlight.js/lib/languages/nginx'
import python from 'highlight.js/lib/languages/python'
import sql from 'highlight.js/lib/languages/sql'
import typescript from 'highlight.js/lib/languages/typescript'
import yaml from 'highlight.js/lib/languages/yaml'
import { render } from 'preact'
import { CopyButton } from '../components/copy.tsx'
import icon from '../icon.svg'
import { Search } from './search.tsx'
import './docs.css'

const LANGUAGES = { bash, http, ini, json, nginx, python, sql, typescript, yaml }
for (const [name, language] of Object.entries(LANGUAGES)) hljs.registerLanguage(name, language)
hljs.registerAliases('js', { languageName: 'typescript' })
hljs.registerAliases('hcl', { languageName: 'ini' })

document.head.append(Object.assign(document.createElement('link'), { rel: 'icon', href: icon }))

const search = document.getElementById('search')
if (search !== null) render(<Search />, search)

for (const block of document.querySelectorAll<HTMLElement>('.code pre')) {
  const { language = '' } = block.dataset
  // Without the last newline, a shell does not run the pasted command at once.
  const text = block.textContent.trimEnd()
  if (hljs.getLanguage(language) !== undefined)
    block.innerHTML = hljs.highlight(text, { language }).value
  const holder = document.createElement('div')
  block.before(holder)
  render(<CopyButton text={text} label="code" />, holder)
}

// On narrow screens the outline is above the text, and stays closed.
if (matchMedia('(min-width: 72rem)').matches)
  document.querySelector('.outline details')?.setAttribute('open', '')
