import { ask } from '../parts/question.js'
import { route } from '../state/calls.js'
import { order } from '../state/orders.js'
import { refusal } from '../state/session.js'
import { counted, listed } from '../words/numbers.js'

/**
 * The actions of a backup repository.
 * @param {RepositoryStatus} repository
 * @param {State['session']} session
 * @param {Order[]} requests the requests of this browser tab
 * @param {() => void} reload called after a change
 * @returns {Action[]}
 */
export function repositoryActions(repository, session, requests, reload) {
  const { location, plans, damaged } = repository
  const check = checkAction(location, session, requests, reload)
  return [
    check,
    ...damaged.length ? [{ label: 'Delete damaged backups…', run: () => deleteDamaged(repository, reload), isDangerous: true, reason: check.reason }] : [],
    {
      label: 'Remove repository…', run: () => remove(location, reload), isDangerous: true,
      reason: check.reason ?? (plans.length ? `The repository is used by ${listed(plans)}.` : undefined),
    },
  ]
}

/** @param {string} location @param {State['session']} session @param {Order[]} requests @param {() => void} reload @returns {Action} */
export function checkAction(location, session, requests, reload) {
  const isChecking = requests.some(({ title, problem }) => title === checkTitle(location) && !problem)
  return {
    label: 'Check repository…', reason: refusal(session, 'administrator') ?? (isChecking ? 'A check is in progress.' : undefined),
    run: () => ask({
      title: 'Check the repository?', yes: 'Start check',
      text: `The check looks for damaged backups in ${location}. It runs as a task and can take hours. The result appears on this page.`,
      choice: { label: 'Read all data instead of the next part' },
      submit: ({ isChecked: readsAllData }, callbacks) => startCheck({ location, readsAllData }, callbacks).then(reload),
    }),
  }
}

/** @param {string} location */
const checkTitle = location => `Checking the repository ${location}`

/** @param {{ location: string, readsAllData?: boolean, forget?: string[] }} request @param {import('../state/orders.js').Hearing} callbacks */
const startCheck = (request, callbacks) =>
  order(checkTitle(request.location), 'POST', route('cluster', 'repositories', 'check'), request, callbacks)

/** @param {RepositoryStatus} repository @param {() => void} reload */
const deleteDamaged = ({ location, damaged }, reload) => ask({
  title: `Delete ${counted(damaged.length, 'damaged backup')}?`, yes: 'Delete', isDangerous: true,
  text: `The backups are permanently deleted from ${location}, including their intact data. The repository is then checked again.`,
  field: { label: 'Type "delete" to confirm.', mustBe: 'delete' },
  submit: (_, callbacks) => startCheck({ location, forget: damaged.map(({ id }) => id) }, callbacks).then(reload),
})

/** @param {string} location @param {() => void} reload */
const remove = (location, reload) => ask({
  title: 'Remove the repository?', yes: 'Remove', isDangerous: true,
  text: `The cluster no longer lists the backups in ${location}. The data in the repository is kept.`,
  warnings: ['If the repository has its own encryption key, the cluster deletes that key. Save it first: you cannot restore without it.'],
  field: { label: 'Type "remove" to confirm.', mustBe: 'remove' },
  submit: (_, callbacks) =>
    order(`Removing the repository ${location}`, 'POST', route('cluster', 'repositories', 'remove'), { location }, callbacks).then(reload),
})
