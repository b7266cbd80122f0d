import type { PageProps } from '../shell/extensions.tsx'
import { AddConsumer } from './add-consumer.tsx'
import { ADD } from './consumer.ts'
import { ConsumerList } from './consumer-list.tsx'
import { ConsumerView } from './consumer-view.tsx'
import './consumers.css'

/** `#/consumers`: the list. `#/consumers/NAME/PART`: one Consumer. */
export function ConsumersPage({ path, query }: PageProps) {
  const [name, part = ''] = path
  // The page of an API links here to make a key for it.
  if (name === ADD || (name === undefined && query['new'] === 'key')) return <AddConsumer />
  if (name === undefined) return <ConsumerList query={query} />
  return <ConsumerView key={name} name={name} part={part} />
}
