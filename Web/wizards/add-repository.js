import { h, together, useState } from '../parts/element.js'
import { go, pageOf } from '../state/address.js'
import { newPlanForm, planProblems, repositoryRequestOf, usesS3 } from '../state/backup-plan.js'
import { route } from '../state/calls.js'
import { order } from '../state/orders.js'
import { AccessFields, S3Fields } from './backup-plan-fields.js'
import { Problem, Wizard } from './wizard.js'

/** Adds an existing backup repository. */
export function AddRepository() {
  const [form, setForm] = useState(newPlanForm)
  const [problem, setProblem] = useState('')
  const fields = { form, problems: planProblems(form, []), set: (/** @type {Partial<typeof form>} */ part) => setForm({ ...form, ...part }) }
  const request = repositoryRequestOf(form)
  const add = () => {
    setProblem('')
    return order('Adding a backup repository', 'POST', route('cluster', 'repositories'), request,
      { refused: setProblem, accepted: () => go(pageOf('repositories')) })
  }
  return h(Wizard, { title: 'Add repository', cancel: pageOf('repositories'), steps: [{
    title: 'Location and key', word: 'Add repository', next: add, isReady: request.location !== '' && Object.keys(fields.problems).length === 0,
    show: () => together(
      h('p', 'Add an existing repository to restore from it. Nothing is written to it. To create a new repository, create a backup plan.'),
      h('div.fields', h(AccessFields, fields)),
      usesS3(form) && h(S3Fields, fields),
      h(Problem, { text: problem })),
  }] })
}
