// The dialogs of the Options tab.
import { h, together, useState } from '../parts/element.js'
import { CheckField, ChoiceField, TextField } from '../parts/fields.js'
import { WarningList } from '../parts/lists.js'
import { withGuest } from '../state/machine-change.js'
import { vmNameProblem } from '../state/machines.js'
import { useImpactWarnings } from '../state/protection-impact.js'
import { current } from '../state/store.js'
import { notesOf, tagProblem } from '../state/tags.js'
import { shownName } from '../words/names.js'
import { Notes } from '../wizards/notes.js'
import { appliesLater, appliesNow, genericFields } from './controls.js'

/** @param {Omit<EditorProps, 'set'>} props */
const nameProblemOf = ({ draft, basis }) => vmNameProblem(shownName(draft), current().cluster, basis.name)

/** @type {Editor} */
export const name = {
  title: () => 'Rename', button: 'Rename',
  Fields: ({ set, ...props }) => h('div.fields', h(TextField, {
    label: 'Name', value: shownName(props.draft), attributes: { 'aria-invalid': nameProblemOf(props) !== undefined },
    hint: nameProblemOf(props) ?? 'The host name in the guest does not change.',
    // The node derives the identifier from the typed name.
    set: text => set(text === shownName(props.basis) ? { name: props.basis.name, displayName: props.basis.displayName } : { name: text, displayName: undefined }),
  })),
  isValid: props => props.draft.name !== '' && !nameProblemOf(props),
  timing: () => 'While the VM runs, you can change only the spelling, such as web1 to WEB1. For another name, shut it down first.',
}

/** @param {EditorProps} props */
function NotesFields({ draft, basis, set }) {
  const [typed, setTyped] = useState({ description: draft.description ?? '', tags: draft.tags?.join(', ') ?? '' })
  const tags = draft.tags ?? []
  const losesTag = !tagProblem(typed.tags) && basis.tags?.some(tag => !tags.includes(tag))
  const warnings = useImpactWarnings(losesTag ? { tags: { [basis.name]: tags } } : undefined)
  return together(
    h(Notes, { notes: typed, set: part => { setTyped({ ...typed, ...part }); set(notesOf({ ...typed, ...part })) } }),
    h(WarningList, { warnings }))
}

/** @type {Editor} */
export const notes = { title: () => 'Description and tags', Fields: NotesFields, isValid: ({ draft }) => !tagProblem(draft.tags?.join() ?? '') }

/** @type {Editor} */
export const guest = {
  title: () => 'Guest operating system',
  Fields: ({ draft, basis, set }) => h('div.fields',
    h(ChoiceField, {
      label: 'Guest type', hint: 'Windows gets the Hyper-V enlightenments and a USB controller.', value: draft.guest ?? '',
      options: [['', 'Linux or other'], ['windows', 'Windows']], set: type => set(withGuest(draft, type ? 'windows' : undefined, basis)),
    }),
    h(ChoiceField, {
      label: 'Hardware clock', hint: 'Change it if the time in the guest is wrong by whole hours after a start.', value: draft.clock ?? '',
      options: [['', `Default (${draft.guest === 'windows' ? 'local time' : 'UTC'})`], ['utc', 'UTC'], ['local', 'Local time of the node']],
      set: clock => set({ clock: /** @type {VMDefinition['clock']} */ (clock || undefined) }),
    })),
  timing: () => appliesLater,
}

/**
 * A check box for a setting whose default is sent as an absent field.
 * @param {EditorProps} props
 * @param {'resetsConnections' | 'isFaultTolerant' | 'needsBackup' | 'freezesForBackup' | 'hasSharedMemory'} key
 * @param {boolean} fallback
 * @param {string} label
 * @param {string} hint
 */
const flag = ({ draft, set }, key, fallback, label, hint) =>
  h(CheckField, { label, hint, isOn: draft[key] ?? fallback, set: isOn => set({ [key]: isOn === fallback ? undefined : isOn }) })

/** @type {Editor} */
export const recovery = {
  title: () => 'Recovery',
  Fields: props => h('div.fields',
    h(CheckField, {
      label: 'Restart after a crash', hint: 'The VM starts again if its guest hangs, QEMU exits unexpectedly, or its node fails.',
      isOn: props.draft.onCrash === 'restart', set: isOn => props.set({ onCrash: isOn ? 'restart' : 'stop' }),
    }),
    flag(props, 'resetsConnections', true, 'Reset TCP connections after a failover', 'Clients reconnect at once instead of waiting for a timeout.'),
    flag(props, 'isFaultTolerant', false, 'Enable fault tolerance (experimental)',
      'The guest continues on a standby if its node fails. This slows the guest and its network.')),
  timing: ({ draft, basis }) => draft.isFaultTolerant === basis.isFaultTolerant ? appliesNow : 'Fault tolerance changes at the next start.',
}

/** @type {Editor} */
export const backup = {
  title: () => 'Backup options',
  Fields: props => h('div.fields',
    flag(props, 'needsBackup', true, 'This VM needs a backup',
      'The cluster reports the VM if no backup plan includes it. Clear this for templates and test VMs. A plan that selects the VM still backs it up.'),
    !props.draft.isTemplate && flag(props, 'freezesForBackup', true, 'Freeze file systems for a backup',
      'The guest agent flushes and briefly freezes the file systems, so that the backup is consistent.')),
}

/** @type {Editor} */
export const qemuUpdates = {
  title: () => 'QEMU updates',
  Fields: props => h('div.fields', flag(props, 'hasSharedMemory', false, 'Use shared memory',
    '"Replace QEMU" then keeps the memory in place, so the node needs no free memory for a copy.')),
  timing: () => 'Applies at the next start, migration or replacement of QEMU.',
}

/** @type {Editor} */
export const other = { title: () => 'Other settings', Fields: ({ draft, table, set }) => h('div.fields', genericFields(table, 'vm', draft, set)) }
