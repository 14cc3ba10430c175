import { h, together, useState } from '../parts/element.js'
import { CheckField, TextField } from '../parts/fields.js'
import { linked } from '../parts/message.js'
import { go, pageOf } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { order } from '../state/orders.js'
import { Problem, Wizard, reloadable } from './wizard.js'

const path = route('cluster', 'balancing')
const percentField = { hint: '20 to 100. Use 100 to ignore this resource.', attributes: { min: 20, max: 100 } }

export const AutomaticBalancing = reloadable(AutomaticBalancingForm)

/**
 * The settings of automatic balancing.
 * @param {{ reload: () => void }} props
 */
function AutomaticBalancingForm({ reload }) {
  // The revision is read first, so it is never newer than the settings.
  const status = /** @type {Answer<ClusterStatusReport>} */ (useAnswer(route('cluster')))
  const { answer, problem: loadProblem } = /** @type {Answer<BalancingSettings>} */ (useAnswer(status.answer && path))
  const [changes, setChanges] = useState(/** @type {Partial<BalancingSettings>} */ ({}))
  const [problem, setProblem] = useState('')
  const settings = answer && { ...answer, ...changes }
  const set = (/** @type {Partial<BalancingSettings>} */ part) => setChanges({ ...changes, ...part })
  const save = () => {
    setProblem('')
    return order('Changing automatic balancing', 'POST', path, changes,
      { revision: status.answer?.balancingRevision, refused: setProblem, accepted: () => go(pageOf('balance')) })
  }
  return h(Wizard, { title: 'Automatic balancing', cancel: pageOf('balance'), steps: [{
    title: 'Settings', word: 'Save', next: save, isReady: Object.keys(changes).length > 0,
    show: () => !settings ? h('p.quiet', linked(status.problem ?? loadProblem) ?? 'Loading…') : together(
      h('p', 'If a node stays above a threshold, the cluster live-migrates VMs to less busy nodes. All placement rules apply.'),
      h(CheckField, { label: 'Enable automatic balancing', isOn: settings.isEnabled, set: isEnabled => set({ isEnabled }) }),
      h('div.fields',
        h(TextField, { label: 'CPU threshold (%)', value: settings.cpuPercent, set: text => set({ cpuPercent: Number(text) }), ...percentField }),
        h(TextField, {
          label: 'Memory threshold (%)', value: settings.memoryPercent, set: text => set({ memoryPercent: Number(text) }), ...percentField,
        }),
        h(TextField, {
          label: 'Sustained for (seconds)', hint: '30 to 3600.', value: settings.sustainedSeconds,
          set: text => set({ sustainedSeconds: Number(text) }), unit: 'seconds',
        })),
      h(Problem, { text: problem, reload })),
  }] })
}
