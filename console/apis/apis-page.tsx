import type { PageProps } from '../shell/extensions.tsx'
import { href } from '../shell/router.ts'
import { AddApi } from './add-api.tsx'
import { ApiList } from './api-list.tsx'
import { ApiView } from './api-view.tsx'
import './apis.css'
import { ExplainForm } from './explain-form.tsx'
import { ADD, TEST } from './paths.ts'

/** `#/apis`: the list. `#/apis/NAME/PART`: one API. */
export function ApisPage({ path, query }: PageProps) {
  const [name, part = ''] = path
  if (name === undefined) return <ApiList query={query} />
  if (name === ADD) return <AddApi />
  if (name === TEST) {
    return (
      <>
        <nav aria-label="Breadcrumb" class="place">
          <a href={href(['apis'])}>APIs</a>
        </nav>
        <h1 tabIndex={-1}>Why does a request match?</h1>
        <ExplainForm query={query} example="" />
      </>
    )
  }
  return <ApiView key={name} {...{ name, part, query }} />
}
