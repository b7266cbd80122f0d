import { useEffect, useState } from 'preact/hooks'
import { Dialog } from '../components/dialog.tsx'
import { Notice } from '../components/notice.tsx'
import { onRisks, type RiskQuestion } from './api.ts'

/** Asks before any write that the leader considers an accident. The frame renders it. */
export function RiskDialog() {
  const [questions, setQuestions] = useState<readonly RiskQuestion[]>([])
  useEffect(() => onRisks((next) => setQuestions((all) => [...all, next])), [])
  const [question] = questions
  if (question === undefined) return null
  const close = (choice: 'write' | 'cancel'): void => {
    setQuestions((all) => all.filter((each) => each !== question))
    question.resolve(choice)
  }
  const actions = (
    <button type="button" class="danger" onClick={() => close('write')}>
      Write anyway
    </button>
  )
  return (
    <Dialog
      key={question}
      title="Confirm a risky change"
      cancel="Cancel"
      actions={actions}
      onClose={() => close('cancel')}
    >
      {question.risks.map(({ message }) => (
        <Notice key={message} type="warning">
          {message}
        </Notice>
      ))}
    </Dialog>
  )
}
