import { h, together, useState } from '../parts/element.js'
import { ChoiceField, TextField } from '../parts/fields.js'
import { linked } from '../parts/message.js'
import { MultiPicker } from '../parts/picker.js'
import { TagField } from '../parts/tag-field.js'
import { go, pageOf } from '../state/address.js'
import { minuteOf } from '../state/backup-plan.js'
import { route, useAnswer } from '../state/calls.js'
import { vmChoicesIn } from '../state/choices.js'
import { order } from '../state/orders.js'
import { useCluster } from '../state/store.js'
import { Missing } from '../views/missing.js'
import { startTimeOf } from '../words/backups.js'
import { weekdays } from '../words/rehearsals.js'
import { Problem, Wizard, reloadable } from './wizard.js'

/** @type {RehearsalSchedule} */
const defaults = { name: 'weekly', vms: { all: true }, weekday: 'sunday', minute: 240, timeZone: '' }

/** @param {RehearsalSchedule} schedule */
const formOf = ({ name, vms, weekday, minute, timeZone }) =>
  ({ name, names: vms.names ?? [], tag: vms.tag ?? '', weekday: weekday ?? '', time: startTimeOf({ minute }), timeZone })

export const RehearsalEditor = reloadable(RehearsalForm)

/**
 * Schedules a rehearsal, or edits the schedule `name`.
 * @param {{ name?: string, reload: () => void }} props
 */
function RehearsalForm({ name, reload }) {
  const statuses = /** @type {Answer<RehearsalStatus[]>} */ (useAnswer(route('rehearsals')))
  const replicas = vmChoicesIn(useCluster(), vm => vm.replication?.role === 'replica')
  const [edits, setEdits] = useState({})
  const [problem, setProblem] = useState('')
  const current = statuses.answer?.find(({ schedule }) => schedule.name === name)
  if (name && statuses.answer && !current) return h(Missing, { what: 'rehearsal', name })
  const form = { ...formOf(current?.schedule ?? defaults), ...edits }
  /** @param {Exclude<keyof typeof form, 'names'>} key */
  const field = key => ({ value: form[key], set: (/** @type {string} */ value) => setEdits({ ...edits, [key]: value }) })
  const [names, tag] = [form.names, form.tag.trim()]
  const schedule = {
    name: form.name.trim(), vms: names.length ? { names } : tag ? { tag } : { all: true }, weekday: form.weekday || undefined,
    minute: minuteOf(form.time), timeZone: form.timeZone.trim(),
  }
  const [hasConflict, isTimeInvalid] = [Boolean(tag && names.length), schedule.minute === undefined]
  const save = () => order(`Saving rehearsal ${schedule.name}`, 'POST', route('rehearsals'), schedule,
    { revision: current?.revision ?? 'none', refused: setProblem, accepted: () => go(pageOf('replication')) })
  return h(Wizard, { title: name ? `Edit ${name}` : 'Schedule rehearsal', cancel: pageOf('replication'), steps: [{
    title: 'Settings', word: 'Save', next: save, isReady: Boolean(statuses.answer && schedule.name) && !hasConflict && !isTimeInvalid,
    show: () => !statuses.answer ? h('p.quiet', linked(statuses.problem) ?? 'Loading…') : together(
      h('p', 'A rehearsal starts copies of the replicas in an isolated network, waits for each guest to respond, and removes the copies.'),
      h('div.fields',
        !name && h(TextField, { label: 'Name', ...field('name') }),
        h(MultiPicker, {
          label: 'VMs', hint: 'Select none to rehearse all replicas, including future ones.', placeholder: 'All replicas',
          empty: 'This site has no replicas.', choices: replicas, values: names, set: names => setEdits({ ...edits, names }),
        }),
        h(TagField, { hint: 'Optional. Specify VMs or a tag, not both.', isInvalid: hasConflict, ...field('tag') }),
        h(ChoiceField, { label: 'Day', options: [...Object.entries(weekdays), ['', 'Every day']], ...field('weekday') }),
        h(TextField, { label: 'Start time', hint: '00:00 to 23:59.', attributes: { 'aria-invalid': isTimeInvalid }, ...field('time') }),
        h(TextField, { label: 'Time zone', hint: 'Leave empty for the time zone of this node.', ...field('timeZone') })),
      h(Problem, { text: problem, reload: current && reload })),
  }] })
}
