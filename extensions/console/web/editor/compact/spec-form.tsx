import type { Kind } from '#shared/definitions/kinds.ts'
import { isForClients } from '../../apis/api-summary.ts'
import { useForm } from '../form/form-context.ts'
import { CompactForm, type Control, type ControlProps } from './compact-form.tsx'
import { generated, lines, text } from './controls.tsx'
import { LIMITS, QUOTAS } from './limits.tsx'
import { PLUGINS } from './plugins.tsx'
import { ROUTES } from './routes.tsx'
import { UPSTREAM, UPSTREAM_CONTROLS } from './upstream.tsx'
import './compact.css'

const HOST_LINES = lines('hosts', {
  label: 'Hosts',
  placeholder: 'Any host',
  hint: 'One per line.',
})
const HOSTS: Control = {
  ...HOST_LINES,
  fits: (value, spec) => isForClients(spec) && HOST_LINES.fits(value, spec),
}
/** Not `lines`, which removes an empty list: without it, the API would be public. */
const CALLERS = generated('callers')
const GROUPS = lines('groups', { label: 'Gateway groups', placeholder: 'default', size: 'medium' })
const CONSUMER_GROUPS = lines('groups', {
  label: 'Gateway groups',
  placeholder: 'All, except those of Kubernetes',
  size: 'medium',
  hint: 'The groups in which it is valid, one per line.',
})
const ACCESS: Control = {
  name: 'access',
  fits: () => true,
  render: function Access(props) {
    const { Value } = useForm()
    return (
      <div class="control-section">
        <Value {...props} label="Access rules" isRequired={false} staysShown />
      </div>
    )
  },
}
const LIMITED = [titled('Rate limits', LIMITS), titled('Quotas', QUOTAS), ACCESS]

/** The parts of an API that have a tab of their own. */
const SECTIONS = {
  routes: [HOSTS, GROUPS, CALLERS, ROUTES],
  plugins: [PLUGINS],
  upstream: [UPSTREAM],
}

export type Section = keyof typeof SECTIONS

const SPECS: Readonly<Record<string, readonly Control[]>> = {
  Api: [
    HOSTS,
    GROUPS,
    CALLERS,
    titled('Routes', ROUTES),
    titled('Upstream', UPSTREAM),
    titled('Plugins', PLUGINS),
  ],
  Upstream: UPSTREAM_CONTROLS,
  Defaults: [titled('Plugins', PLUGINS)],
  Plan: [text('description', { label: 'Description', size: 'full' }), ...LIMITED],
  Team: [
    text('description', { label: 'Description', size: 'full' }),
    lines('groups', {
      label: 'Gateway groups',
      placeholder: 'None',
      hint: 'Where its definitions may be served, one per line.',
    }),
    lines('hosts', {
      label: 'Hosts',
      placeholder: 'None',
      hint: 'What it may serve in groups that it shares.',
    }),
    lines('targets', {
      label: 'Targets',
      placeholder: 'None',
      hint: 'The hosts, networks and services that it may call.',
    }),
    lines('accept', {
      label: 'Accepted teams',
      placeholder: 'None',
      hint: 'Their Consumers are valid at its APIs.',
    }),
  ],
  Consumer: [
    lines('plans', { label: 'Plans', hint: 'One per line.' }),
    CONSUMER_GROUPS,
    ...LIMITED,
  ],
} satisfies Partial<Record<Kind, unknown>>

/** Whether a kind has a purpose-built form. */
export function hasSpecForm(kind: string): boolean {
  return Object.hasOwn(SPECS, kind)
}

/** The purpose-built form of a spec, or of one section of an API. */
export function SpecForm({
  kind,
  section,
  ...props
}: ControlProps & { readonly kind: string; readonly section: Section | undefined }) {
  if (section === undefined) {
    return (
      <CompactForm
        {...props}
        controls={SPECS[kind] ?? []}
        label={kind === 'Api' ? 'the API' : `the ${kind}`}
      />
    )
  }
  const controls = SECTIONS[section]
  return (
    <CompactForm
      key={section}
      {...props}
      controls={controls}
      only={controls.map(({ name }) => name)}
    />
  )
}

function titled(title: string, { render: Render, ...control }: Control): Control {
  return {
    ...control,
    render: (props) => (
      <section class="control-section" aria-label={title}>
        <h2>{title}</h2>
        <div class="controls">
          <Render {...props} />
        </div>
      </section>
    ),
  }
}
