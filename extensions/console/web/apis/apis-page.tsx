import type { PageProps } from '../shell/extensions.tsx'
import { href } from '../shell/router.ts'
import { AddApi } from './add-api.tsx'
import { ApiList } from './api-list.tsx'
import { ApiPage } from './api-page.tsx'
import { ADD, TEST } from './paths.ts'
import { TestRequest } from './test-request.tsx'
import './apis.css'

/** `#/apis`: the list. `#/apis/NAME/PART`: one API. */
export function ApisPage({ path, query }: PageProps) {
  const [name, part = ''] = path
  if (name === undefined) return <ApiList query={query} />
  if (name === ADD) return <AddApi source={part} />
  if (name !== TEST) return <ApiPage key={name} {...{ name, part, query }} />
  return (
    <>
      <nav aria-label="Breadcrumb" class="place">
        <a href={href(['apis'])}>APIs</a>
      </nav>
      <h1 tabIndex={-1}>Test a request</h1>
      <TestRequest query={query} spec={null} />
    </>
  )
}
