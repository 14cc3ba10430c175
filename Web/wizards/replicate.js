import { h, together, useState } from '../parts/element.js'
import { CheckField, ChoiceField, TextField, optionsOf } from '../parts/fields.js'
import { Picker } from '../parts/picker.js'
import { go, pageOf } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { sortedMachines } from '../state/machines.js'
import { order } from '../state/orders.js'
import { scopeOptions, selectionOf } from '../state/replication.js'
import { useCluster } from '../state/store.js'
import { Problem, Wizard, reloadable } from './wizard.js'

const bytesPerMegabit = 125_000

export const Replicate = reloadable(ReplicateForm)

/**
 * Starts the replication of a VM or a tag, or edits its settings.
 * @param {{ scope?: string, reload: () => void }} props the initial selection: `vm:NAME` or `tag:NAME`
 */
function ReplicateForm({ scope: initial = '', reload }) {
  const machines = sortedMachines(useCluster()).filter(({ replication }) => !replication || replication.role === 'primary')
  const sites = /** @type {Answer<SiteStatus[]>} */ (useAnswer(route('sites')))
  const replicas = /** @type {Answer<ReplicaStatus[]>} */ (useAnswer(route('replicas')))
  const rules = /** @type {Answer<ReplicationRuleStatus[]>} */ (useAnswer(route('replicas', 'rules')))
  const [scope, setScope] = useState(initial)
  const [chosenSite, setSite] = useState('')
  // Only edited settings are sent, so that the VMs of a tag keep their other settings.
  const [options, setOptions] = useState(/** @type {ReplicationOptions} */ ({}))
  const [problem, setProblem] = useState('')
  const current = replicas.answer?.find(({ name }) => scope === `vm:${name}`) ?? rules.answer?.find(({ tag }) => scope === `tag:${tag}`)
  const settings = { intervalSeconds: 30, keepHours: 24, bytesPerSecond: 0, ...current?.settings, ...options }
  const site = chosenSite || (current?.site ?? sites.answer?.[0]?.name ?? '')
  const save = () => order('Configuring replication', 'POST', route('replicas'), { selection: selectionOf(scope), site, options },
    { revision: current ? current.revision : 'none', refused: setProblem, accepted: () => go(pageOf('replication')) })
  return h(Wizard, { title: 'Replicate VMs', cancel: pageOf('replication'), steps: [{
    title: 'Settings', word: current ? 'Save' : 'Start replication', next: save, isReady: Boolean(scope && site),
    show: () => !sites.answer || !replicas.answer || !rules.answer
      ? h('p.quiet', sites.problem ?? replicas.problem ?? rules.problem ?? 'Loading…') : together(
        h('p', 'The first copy runs in the background. After it, only changed blocks are sent.'),
        h('div.fields',
          h(Picker, {
            label: 'VM or tag', hint: 'A tag also covers VMs that get it later.', value: scope, set: setScope,
            choices: scopeOptions(machines, rules.answer.map(({ tag }) => tag)).map(([value, label]) => ({ value, label })),
          }),
          h(ChoiceField, { label: 'Site', value: site, set: setSite, options: optionsOf(sites.answer.map(({ name }) => name)) }),
          h(TextField, {
            label: 'Interval (seconds)', hint: '1 to 86400.', value: settings.intervalSeconds, unit: 'seconds',
            set: text => setOptions({ ...options, intervalSeconds: Number(text) }),
          }),
          h(TextField, {
            label: 'Retention (hours)', hint: 'How long hourly recovery points are kept: 0 to 168.', value: settings.keepHours,
            unit: 'hours', set: text => setOptions({ ...options, keepHours: Number(text) }),
          }),
          h(TextField, {
            label: 'Bandwidth (Mbit/s)', hint: 'The limit for each VM: at least 0.8, or 0 for no limit.', unit: 'fractional Mbit/s',
            value: settings.bytesPerSecond / bytesPerMegabit,
            set: text => setOptions({ ...options, bytesPerSecond: Math.round(Number(text) * bytesPerMegabit) }),
          })),
        h(CheckField, {
          label: 'Application-consistent points', hint: 'Freezes the guest briefly once per hour. Needs the guest agent.',
          isOn: settings.isApplicationConsistent ?? false, set: isOn => setOptions({ ...options, isApplicationConsistent: isOn }),
        }),
        h(Problem, { text: problem, reload })),
  }] })
}
