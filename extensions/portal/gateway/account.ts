import { withHeaders, type Reply } from 'raftway/plugin'
import type { Action } from '../contracts.ts'
import { accountPage, keyPage } from './account-pages.ts'
import { sessionCookie, readSessionCookie, withForm, type Form } from './forms.ts'
import { callLeader, toRefusal, type Refusal } from './leader.ts'
import { loginPage } from './login.ts'
import { messagePage, notFound, redirect, type Visit } from './page.ts'

/** Shows the visitor's account, with the refusal of a change if there was one. */
export async function showAccount(visit: Visit, refusal?: Refusal): Promise<Reply> {
  const session = readSessionCookie(visit)
  if (session === '') return redirect(`${visit.base}login`)
  const result = await callLeader(visit, { type: 'show', session })
  if (result.type === 'account') return accountPage(visit, result, refusal)
  const failure = toRefusal(result)
  if (failure.status === 401) return withoutSession(visit, loginPage(visit, failure))
  const { status, message } = refusal ?? failure
  return messagePage(visit, status, 'Your account cannot be shown', message)
}

/** Carries out a form of the account page. */
export const changeAccount = withForm(async (visit, form) => {
  const action = parseAction(form, readSessionCookie(visit))
  if (action === null) return notFound(visit)
  const result = await callLeader(visit, action)
  // The browser is logged out even if the leader is absent.
  if (action.type === 'log-out') return withoutSession(visit, redirect(visit.base))
  if (result.type === 'ended') {
    const message = 'Your account and its keys have been deleted.'
    return withoutSession(visit, messagePage(visit, 200, 'Account deleted', message))
  }
  if (result.type !== 'account') return showAccount(visit, toRefusal(result))
  // Only this response contains the key. A reload repeats an outdated revision, which the leader refuses.
  return result.secret === undefined
    ? redirect(`${visit.base}account`)
    : keyPage({ ...visit, account: result.account }, result.secret)
})

function parseAction(form: Form, session: string): Action | null {
  const type = form('action')
  if (type === 'log-out') return { type, session }
  if (!/^\d{1,15}$/.test(form('revision'))) return null
  const change = { session, revision: Number(form('revision')) }
  switch (type) {
    case 'choose-plan':
      return {
        type,
        ...change,
        plan: form('plan'),
        acceptsTerms: form('terms') !== '',
        note: form('note'),
      }
    case 'create-key':
    case 'rotate-key':
    case 'replace-key':
    case 'revoke-key':
      return { type, ...change, key: form('key').trim() }
    case 'delete-account':
      return { type, ...change }
    default:
      return null
  }
}

function withoutSession(visit: Visit, reply: Reply): Reply {
  return withHeaders(reply, { 'Set-Cookie': sessionCookie(visit, '') })
}
