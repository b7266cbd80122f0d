import { render } from 'preact'
import { App } from './shell/app.tsx'
import { consumeSessionKey } from './shell/session-key.ts'
import './shell/theme.css'
import './shell/frame.css'
import './components/components.css'

consumeSessionKey()
const root = document.getElementById('app')
if (root !== null) render(<App />, root)
