import { h, together, useEffect, useMemo } from '../parts/element.js'
import { linked } from '../parts/message.js'
import { vmLabel } from '../parts/vm-name.js'
import { pageOf } from '../state/address.js'
import { route, useFollowed } from '../state/calls.js'
import { memoryOf, nameOf } from '../state/machines.js'
import { order } from '../state/orders.js'
import { mebibytes } from '../words/numbers.js'
import { useDestinations, WhereTo } from './move-destination.js'
import { MoveProgress, MoveResult, useSamples } from './move-progress.js'
import { Wizard, useStep } from './wizard.js'

/**
 * The phases in which a migration can still be cancelled.
 * @type {MigrationPhase[]}
 */
const early = ['queued', 'preparing', 'transferring']

/**
 * What was predicted is kept with the move, for whoever leaves its page and comes back.
 * @param {string} id
 * @param {MigrationPlan} plan
 */
const keepPlan = (id, plan) => sessionStorage.setItem(`plan-${id}`, JSON.stringify(plan))

/** @param {string | undefined} id @returns {MigrationPlan | undefined} */
const keptPlan = id => JSON.parse(sessionStorage.getItem(`plan-${id}`) ?? 'null') ?? undefined

/** @param {{ machine: VMStatus }} props */
export function MoveOne({ machine }) {
  const name = nameOf(machine)
  const { at, work, goTo } = useStep()
  const destinations = useDestinations(name, !work)
  const { chosen, kind, most } = destinations
  const plan = useMemo(() => keptPlan(work), [work])
  const { value: migration, problem } = /** @type {Followed<MigrationStatus>} */ (
    useFollowed(work && `${route('migrations', work)}/events`, migration => Boolean(migration.record)))
  const samples = useSamples(migration)
  const record = migration?.record
  const isOver = Boolean(record)
  useEffect(() => { if (isOver && at === 2) goTo(3, work) }, [isOver, at])

  const move = async () => {
    if (!chosen?.plan) return
    const migration = await order(`Migrating ${name} to ${chosen.node}`, 'POST', route('machines', name, 'migration'),
      { ...chosen.plan.order, vm: name, destination: chosen.node, kind, maxBlackoutMilliseconds: most })
    if (!migration) return
    keepPlan(migration.id, chosen.plan)
    goTo(2, migration.id)
  }
  const cancel = () => order(`Canceling the migration of ${name}`, 'DELETE', route('machines', name, 'migration'))
  return h(Wizard, {
    title: `Migrate ${vmLabel(name)}`, note: `On ${machine.owner}, ${mebibytes(memoryOf([machine]))}`, cancel: pageOf('machines', name), steps: [
      {
        title: 'Destination', isReady: Boolean(chosen?.plan), word: chosen ? `Migrate to ${chosen.node}` : 'Migrate', next: move,
        show: () => h(WhereTo, { name, ...destinations }),
      },
      {
        title: 'Migrating',
        show: () => migration ? h(MoveProgress, { migration, samples, plan }) : h('p.quiet', linked(problem) ?? 'Request sent.'),
        buttons: () => together(
          h('span.quiet', 'You can leave this page. The migration continues in the background.'),
          h('button.button', { disabled: !migration || !early.includes(migration.progress.phase), onClick: cancel },
            `Cancel and stay on ${migration?.source ?? machine.owner}`)),
      },
      {
        title: 'Done', show: () => record && h(MoveResult, { name, record, samples, plan }),
        buttons: () => together(
          h('span'),
          h('button.button', { onClick: () => goTo(1) }, 'Migrate again…'),
          h('a.button.is-primary', { href: pageOf('machines', name) }, 'Close')),
      },
    ],
  })
}
