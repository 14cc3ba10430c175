import { h, together, useEffect, useState } from '../parts/element.js'
import { CheckField } from '../parts/fields.js'
import { heads } from '../parts/heading.js'
import { WarningList } from '../parts/lists.js'
import { linked } from '../parts/message.js'
import { table } from '../parts/table.js'
import { vmLabel } from '../parts/vm-name.js'
import { go, pageOf } from '../state/address.js'
import { canSave, newPlanForm, planFormOf, planProblems, planRequestOf } from '../state/backup-plan.js'
import { call, reasonOf, route, useAnswer } from '../state/calls.js'
import { order } from '../state/orders.js'
import { previewImpact } from '../state/protection-impact.js'
import { Missing } from '../views/missing.js'
import { backupTime, shortID } from '../words/backups.js'
import { counted } from '../words/numbers.js'
import { PlanFields } from './backup-plan-fields.js'
import { Problem, Wizard, reloadable, useStep } from './wizard.js'

/** @typedef {import('../state/backup-plan.js').PlanForm} PlanForm */
/** @typedef {{ request: SetBackupPlanRequest, preview: BackupPlanPreview, warnings?: string[], acceptedLosses?: string[], isConfirmed: boolean }} Review a request and its effect */

/** @param {string | undefined} name */
const titleOf = name => name ? `Edit ${name}` : 'Create backup plan'

export const PlanEditor = reloadable(PlanEditorForm)

/**
 * Creates a backup plan, or edits the plan `name`.
 * @param {{ name?: string, reload: () => void }} props
 */
function PlanEditorForm({ name, reload }) {
  const { answer: statuses, problem } = /** @type {Answer<BackupPlanStatus[]>} */ (useAnswer(route('cluster', 'backups')))
  if (!statuses) {
    const show = () => h('p.quiet', linked(problem) ?? 'Loading…')
    return h(Wizard, { title: titleOf(name), cancel: pageOf('backups'), steps: [{ title: 'Plan settings', isReady: false, show }] })
  }
  const plans = statuses.map(({ plan }) => plan)
  const original = plans.find(plan => plan.name === name)
  if (name && !original) return h(Missing, { what: 'backup plan', name })
  const revision = original ? statuses.find(({ plan }) => plan === original)?.revision : 'none'
  return h(PlanWizard, { original, revision, reload, otherPlans: plans.filter(plan => plan !== original).map(plan => plan.name) })
}

/** @param {{ original?: BackupPlan, revision?: string, reload: () => void, otherPlans: string[] }} props */
function PlanWizard({ original, revision, reload, otherPlans }) {
  const { goTo } = useStep()
  const [form, setForm] = useState(original ? planFormOf(original) : newPlanForm)
  const [review, setReview] = useState(/** @type {Review | undefined} */ (undefined))
  const [error, setError] = useState('')
  // The form is longer than the window, and the error is below it.
  useEffect(() => { document.querySelector('.body .refused')?.scrollIntoView({ block: 'nearest' }) }, [error])

  /** @param {Partial<PlanForm>} part */
  const set = part => {
    setForm({ ...form, ...part })
    // A confirmation applies only to the settings that were previewed.
    setReview(undefined)
  }
  /** @param {SetBackupPlanRequest} request */
  const save = async (request, /** @type {string[]} */ acceptedLosses = []) => {
    setError('')
    const isFirst = !original && otherPlans.length === 0
    const saved = await order(`Saving the backup plan ${request.plan.name}`, 'POST', route('cluster', 'backups'), request,
      { revision, refused: setError, acceptedLosses })
    if (saved) go(pageOf(isFirst ? 'backup-key' : 'backups'))
  }
  const previewAndSave = async () => {
    setError('')
    const request = planRequestOf(form, original)
    /** @type {BackupPlanPreview} */
    let preview
    try {
      preview = await call('POST', route('cluster', 'backups', 'preview'), request)
    } catch (problem) {
      return setError(reasonOf(problem))
    }
    const { warnings, acceptedLosses } = original ? await previewImpact({ plans: [request.plan] }) : { warnings: [], acceptedLosses: [] }
    if (preview.deleted.length === 0 && preview.foreignCount === 0 && !warnings?.length) return save(request)
    setReview({ request, preview, warnings, acceptedLosses, isConfirmed: false })
    goTo(2)
  }

  const problem = h(Problem, { text: error, reload: original && reload })
  /** @type {import('./wizard.js').Step[]} */
  const steps = [{
    title: 'Plan settings', word: 'Save plan', next: previewAndSave, isReady: canSave(form, otherPlans),
    show: () => together(h(PlanFields, { form, set, isNew: !original, problems: planProblems(form, otherPlans) }), problem),
  }]
  if (review) steps.push({
    title: 'Confirmation', word: 'Confirm and save', next: () => save(review.request, review.acceptedLosses),
    isReady: review.isConfirmed || review.preview.deleted.length === 0,
    show: () => together(h(Effects, { review, confirm: isConfirmed => setReview({ ...review, isConfirmed }) }), problem),
  })
  return h(Wizard, { title: titleOf(original?.name), cancel: pageOf('backups'), steps })
}

/**
 * Shows what saving the plan does to the VMs and to existing backups.
 * @param {{ review: Review, confirm: (isConfirmed: boolean) => void }} props
 */
const Effects = ({ review: { preview: { deleted, foreignCount }, warnings, isConfirmed }, confirm }) => together(
  h(WarningList, { warnings }),
  foreignCount > 0 && h('p', `The repository has ${counted(foreignCount, 'backup')} that other clusters created under this plan name. `,
    'The plan does not delete backups of other clusters unless you adopt them in the plan settings.'),
  deleted.length > 0 && together(
    h('p', `With these settings, the next runs permanently delete ${counted(deleted.length, 'backup')}.`),
    h(CheckField, { label: 'Delete the backups listed below', isOn: isConfirmed, set: confirm }),
    table({ name: 'backups to delete', rows: deleted, record: ({ machine, date, id }) => ({ VM: machine, Created: date, ID: id }) },
      heads({ VM: '', Created: '', ID: '' }),
      h('tbody', deleted.map(backup => h('tr', { key: backup.id },
        h('th', { scope: 'row' }, vmLabel(backup.machine)), h('td', backupTime(backup)), h('td', h('code', shortID(backup)))))))))
