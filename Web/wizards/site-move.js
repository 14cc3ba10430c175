import { h, together, useState } from '../parts/element.js'
import { CheckField, ChoiceField, optionsOf } from '../parts/fields.js'
import { WarningList } from '../parts/lists.js'
import { linked } from '../parts/message.js'
import { ConditionText } from '../parts/sign.js'
import { vmLabel } from '../parts/vm-name.js'
import { pageOf } from '../state/address.js'
import { route, useAnswer, useFollowed } from '../state/calls.js'
import { nameOf, sortedMachines } from '../state/machines.js'
import { order } from '../state/orders.js'
import { useCluster } from '../state/store.js'
import { bad, good } from '../words/conditions.js'
import { MoveProgress, useSamples } from './move-progress.js'
import { Close, Problem, Wizard, useStep } from './wizard.js'

const back = pageOf('replication')

/**
 * A planned move of a VM to another site, with or without a replica.
 * @param {{ name?: string }} props the initially selected VM
 */
export function SiteMove({ name: initial = '' }) {
  const cluster = useCluster()
  const { at, work, goTo } = useStep()
  const { answer: sites = [], problem: loadProblem } = /** @type {Answer<SiteStatus[]>} */ (useAnswer(route('sites')))
  const [name, setName] = useState(initial)
  const [chosenSite, setSite] = useState('')
  const [node, setNode] = useState('')
  const [restart, setRestart] = useState(false)
  const [problem, setProblem] = useState('')
  const site = sites.find(site => site.name === (chosenSite || cluster.machines.get(name)?.replication?.site)) ?? sites[0]
  const request = { site: site?.name, node: node || undefined, restart }
  const { answer: plan, problem: planProblem } = /** @type {Answer<MigrationPlan>} */ (
    useAnswer(at === 2 && name && site ? route('machines', name, 'site-move-plan') : undefined, undefined, request))
  const { value: migration, problem: followProblem } = /** @type {Followed<MigrationStatus>} */ (
    useFollowed(work && `${route('migrations', work)}/events`, migration => Boolean(migration.record)))
  const samples = useSamples(migration)
  const record = migration?.record
  const movable = sortedMachines(cluster).filter(({ replication }) => !replication || replication.role === 'primary').map(nameOf)
  const move = async () => {
    setProblem('')
    const started = await order(`Migrating ${name} to ${site.name}`, 'POST', route('machines', name, 'site-move'), request, { refused: setProblem })
    if (started) goTo(3, started.id)
  }
  const cancel = (/** @type {string} */ vm) => order(`Canceling the migration of ${vm}`, 'DELETE', route('machines', vm, 'migration'))
  return h(Wizard, { title: 'Move to another site', note: vmLabel(name), cancel: back, steps: [
    { title: 'Destination', word: 'Check', isReady: Boolean(name && site), show: () => together(
      h('p', 'A planned move loses no data. A replicated VM is then replicated in the opposite direction.'),
      h('div.fields',
        h(ChoiceField, { label: 'VM', value: name, set: setName, options: [['', 'Select a VM'], ...movable.map(vm => /** @type {[string, string]} */ ([vm, vmLabel(vm)]))] }),
        h(ChoiceField, {
          label: 'Site', value: site?.name ?? '', set: site => { setSite(site); setNode('') }, options: optionsOf(sites.map(site => site.name)),
        }),
        h(ChoiceField, {
          label: 'Node', value: node, set: setNode, options: [['', 'Automatic'], ...optionsOf(Object.keys(site?.nodes ?? {}).sort())],
        })),
      h(CheckField, { label: 'Shut down and start', hint: 'Use this if the sites share no layer 2 network.', isOn: restart, set: setRestart }),
      h(Problem, { text: loadProblem })) },
    {
      title: 'Estimate', word: 'Move', next: move, isReady: plan?.refusals.length === 0,
      show: () => !plan ? h('p.quiet', linked(planProblem) ?? 'Checking the destination and measuring the link…')
        : together(h('p', h('bdi', plan.summary)), h(WarningList, { warnings: plan.warnings }),
          h(Problem, { text: problem || plan.refusals.join(' ') })),
    },
    {
      title: 'Migration',
      show: () => !migration ? h('p.quiet', linked(followProblem) ?? 'Loading…') : !record ? h(MoveProgress, { migration, samples }) : together(
        h('p.verdict', { role: 'status' }, h(ConditionText, { is: record.outcome === 'completed' ? good('Completed') : bad('Not completed') })),
        h('p', linked(record.message))),
      buttons: () => !migration || record ? h(Close, { to: back }) : together(
        h('span.quiet', 'You can leave this page. The migration continues in the background.'),
        h('button.button', { onClick: () => cancel(migration.order.vm) }, 'Cancel migration')),
    },
  ] })
}
