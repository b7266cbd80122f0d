import { ADD } from '../definitions/kind-page.tsx'
import type { PageProps } from '../shell/extensions.tsx'
import { AddConsumer } from './add-consumer.tsx'
import { ConsumerList } from './consumer-list.tsx'
import { ConsumerView } from './consumer-view.tsx'
import './consumers.css'

/** `#/consumers`: the list. `#/consumers/NAME/PART`: one Consumer. `#/consumers/+new?api=NAME`: a key for one API. */
export function ConsumersPage({ path: [name, part = ''], query }: PageProps) {
  if (name === ADD) return <AddConsumer key={query['api']} api={query['api'] ?? null} />
  if (name === undefined) return <ConsumerList query={query} />
  return <ConsumerView key={name} name={name} part={part} />
}
