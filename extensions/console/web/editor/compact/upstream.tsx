import { useRef } from 'preact/hooks'
import { findProviderDefaults } from '#shared/definitions/upstreams/discovery-providers.ts'
import { asObject, isObject } from '#shared/text/json.ts'
import { SelectField } from '../../components/field.tsx'
import { useForm } from '../form/form-context.ts'
import { TextInput } from '../form/inputs.tsx'
import { CompactForm, OtherIssues, type Control, type ControlProps } from './compact-form.tsx'
import { choice, generated, Labeled, nested, number, rows, text } from './controls.tsx'

/** The targets of an upstream. */
export const TARGETS = rows('targets', {
  noun: 'target',
  create: () => ({ url: '' }),
  controls: [
    text('url', { label: 'Target URL', size: 'large', placeholder: 'http://10.0.0.7:9000' }),
    number('weight', { label: 'Weight', placeholder: '1' }),
  ],
})

const BALANCES = {
  'round-robin': 'Round robin',
  'least-connections': 'Least connections',
  'random-two-choices': 'Best of two random targets',
  latency: 'Lowest latency',
  'ip-hash': 'Hash of the client address',
  hash: 'Hash of a custom value',
}

/** The control for upstreams with this default, which depends on their discovery provider. */
function balance(usual: keyof typeof BALANCES): Control {
  const titles = { [usual]: BALANCES[usual], ...BALANCES }
  const control = choice('balance', { label: 'Load balancing' }, titles)
  return {
    ...control,
    fits: (value, spec) =>
      (findProviderDefaults(asObject(spec['discover'])).balance ?? 'round-robin') === usual &&
      control.fits(value, spec),
  }
}

/** The spec of an Upstream, whether it is a definition or inline. */
export const UPSTREAM_CONTROLS: readonly Control[] = [
  generated('discover'),
  TARGETS,
  balance('round-robin'),
  balance('latency'),
  choice(
    'protocol',
    { label: 'Protocol' },
    { http1: 'HTTP/1.1', http2: 'HTTP/2 or gRPC', auto: 'Negotiated over TLS' },
  ),
  text('hostHeader', { label: 'Host header', placeholder: 'As the client sent it' }),
  nested('health', 'Health checks', [
    nested('active', null, [
      text('path', {
        label: 'Check path',
        hint: 'Default: /. Checks are on while any of these fields is set.',
      }),
      text('interval', { label: 'Interval', placeholder: '10s', size: 'small' }),
      number('unhealthyAfter', {
        label: 'Unhealthy after',
        hint: 'Failed checks in a row. Default: 3.',
        size: 'medium',
      }),
    ]),
  ]),
  nested('timeouts', 'Timeouts', [
    text('connect', { label: 'Connect', placeholder: '3s', size: 'small' }),
    text('firstByte', { label: 'First byte', placeholder: '30s', size: 'small' }),
    text('request', { label: 'Whole request', placeholder: 'no limit', size: 'small' }),
  ]),
]

const INITIAL = {
  none: undefined,
  targets: { targets: [{ url: '' }] },
  shared: '',
  api: { api: '' },
}
type Destination = keyof typeof INITIAL

function parseDestination(value: unknown): Destination {
  if (typeof value === 'string') return 'shared'
  if (!isObject(value)) return 'none'
  return value['api'] === undefined ? 'targets' : 'api'
}

/** The upstream of an API or a route. */
export const UPSTREAM: Control = {
  name: 'upstream',
  fits: (value, { split }) =>
    value === undefined ? split === undefined : parseDestination(value) !== 'none',
  render: Upstream,
}

function Upstream(props: ControlProps) {
  const { path, value } = props
  const { edit } = useForm()
  const destination = parseDestination(value)
  // Switching back restores the settings.
  const earlier = useRef<Partial<Record<string, unknown>>>({ ...INITIAL })
  const choose = (next: string): void => {
    earlier.current[destination] = value
    edit({ path, value: earlier.current[next] })
  }
  const isRoute = path.includes('routes')
  return (
    <>
      <div class="control control-medium">
        <SelectField
          label="Forward to"
          value={destination}
          onInput={choose}
          choices={[
            { value: 'none', title: isRoute ? 'The API’s upstream' : 'Each route’s own upstream' },
            { value: 'targets', title: 'Targets' },
            { value: 'shared', title: 'A shared Upstream' },
            { value: 'api', title: 'An internal API' },
          ]}
        />
      </div>
      {destination === 'none' ? <OtherIssues path={path} shown={[]} /> : null}
      {destination === 'shared' ? <Reference {...props} label="Upstream" /> : null}
      {destination === 'api' && isObject(value) ? (
        <Reference path={[...path, 'api']} value={value['api']} label="Internal API" />
      ) : null}
      {destination === 'targets' ? (
        <div class="control-rows">
          <CompactForm
            {...props}
            controls={isRoute ? [TARGETS] : UPSTREAM_CONTROLS}
            label="the upstream"
          />
        </div>
      ) : null}
    </>
  )
}

function Reference({
  path,
  value,
  label,
}: Omit<ControlProps, 'schema'> & { readonly label: string }) {
  return (
    <Labeled {...{ label, path }}>
      {(input) => (
        <TextInput {...{ input, label, path, value }} form={{ type: 'string' }} isLong={false} />
      )}
    </Labeled>
  )
}
