import { h, together, useState } from '../parts/element.js'
import { CheckField, TextField } from '../parts/fields.js'
import { WarningList } from '../parts/lists.js'
import { newAdapter } from '../state/adapters.js'
import { go, pageOf } from '../state/address.js'
import { bootDevices } from '../state/boot-order.js'
import { route, useSettingTable } from '../state/calls.js'
import { hasValidMaximums } from '../state/hot-add.js'
import { changed, formOf, isComplete, knownDisks, settingsOf, timesOf, wantedOf } from '../state/machine-change.js'
import { hardwareOf } from '../state/machine-wish.js'
import { isOn } from '../state/machines.js'
import { order } from '../state/orders.js'
import { pause } from '../state/pause.js'
import { useImpactWarnings } from '../state/protection-impact.js'
import { securityOf } from '../state/secure-boot.js'
import { settingFields, withSettings } from '../state/settings.js'
import { useStartOutlook } from '../state/start-warning.js'
import { until, useCluster } from '../state/store.js'
import { tagProblem, tagsOf, typedTags } from '../state/tags.js'
import { Missing } from '../views/missing.js'
import { PassthroughNotes } from '../views/passthrough.js'
import { differences } from '../words/machine-fields.js'
import { nextName } from '../words/names.js'
import { BootOrder } from './boot-order.js'
import { ChangedDisks } from './changed-disks.js'
import { Drives } from './drives.js'
import { Maximums } from './hot-add.js'
import { adapterCells } from './machine-devices.js'
import { SecurityFields } from './secure-boot.js'
import { MemoryField, nameProblem } from './machine-hardware.js'
import { Notes } from './notes.js'
import { Rows } from './rows.js'
import { SettingFields } from './settings.js'
import { Problem, ShellLine, Wizard, reloadable } from './wizard.js'

/** @typedef {import('../state/machine-change.js').MachineForm} MachineForm */
/** @typedef {import('../state/adapters.js').AdapterForm} Adapter */

/** Until the page of the machine can show what was changed. */
const longestWait = 3000

/** @param {VMStatus | undefined} known @param {VMStatus} after */
const isAlike = (known, after) => known !== undefined && !differences(wantedOf(known), wantedOf(after)).length

export const ChangeMachine = reloadable(ChangeMachineForm)

/**
 * What a machine is.
 * @param {{ name: string, reload: () => void }} props
 */
function ChangeMachineForm({ name, reload }) {
  const cluster = useCluster()
  const machine = cluster.machines.get(name)
  if (!machine) return h(Missing, { what: 'VM', name, isLoading: !cluster.status })
  return h(ChangeWizard, { machine, reload })
}

/** @param {{ machine: VMStatus, reload: () => void }} props reload: begins anew with the machine as it is then */
function ChangeWizard({ machine, reload }) {
  const { name } = machine.machine.definition
  // Others may change the machine while the form is open: the node compares.
  const [basis] = useState(wantedOf(machine))
  const [form, setForm] = useState(() => formOf(machine))
  const [problem, setProblem] = useState('')
  const { answer: table, problem: tableProblem } = useSettingTable()
  const known = knownDisks(machine)
  const cluster = useCluster()
  const isFree = form.name === name || !nameProblem(form.name, cluster)
  const command = commandOf(name, form, basis, table)
  const save = async () => {
    setProblem('')
    const body = { definition: changed(form, basis, table), basis }
    const after = await order(`Changing ${name}`, 'POST', route('machines', name, 'definition'), body, { refused: setProblem })
    if (!after) return
    // What took longer was a task, and its end came with all that has changed.
    const isTold = until(({ cluster }) => after.outcome || isAlike(cluster.machines.get(form.name), after))
    await Promise.race([isTold, pause(longestWait)])
    go(pageOf('machines', form.name))
  }
  return h(Wizard, { title: name, cancel: pageOf('machines', name), steps: [{
    title: 'Hardware and devices', word: 'Save', next: save, isReady: Boolean(command) && isFree && isComplete(form, known) && hasValidMaximums(form),
    show: () => together(
      h(Fields, { machine, known, basis, table, isLoading: !tableProblem, form, set: part => setForm({ ...form, ...part }) }),
      h(Problem, { text: problem || (tableProblem ?? ''), reload }),
      command && h(ShellLine, { command })),
  }] })
}

/**
 * The same in a shell; empty when nothing is changed.
 * @param {string} name
 * @param {MachineForm} form
 * @param {VMDefinition} basis
 * @param {VMSettingTable} [table]
 */
function commandOf(name, form, basis, table) {
  const settings = settingsOf(form, basis, table)
  return [
    settings.length && ['apus vm set', name, ...settings].join(' '),
    form.name !== name && `apus vm rename ${name} ${form.name}`,
  ].filter(Boolean).join(' && ')
}

/**
 * @param {{
 *   machine: VMStatus, known: MachineForm['disks'], basis: VMDefinition, table?: VMSettingTable, isLoading: boolean,
 *   form: MachineForm, set: (part: Partial<MachineForm>) => void
 * }} props
 */
function Fields({ machine, known, basis, table, isLoading, form, set }) {
  const cluster = useCluster()
  const { name, disks } = machine.machine.definition
  const inUse = isOn(machine) ? disks.map(disk => disk.name) : []
  const times = timesOf(machine, form)
  const problem = form.name === name ? undefined : nameProblem(form.name, cluster)
  const { bridges } = hardwareOf(cluster)
  const tags = typedTags(form.tags)
  const losesTag = !tagProblem(form.tags) && tagsOf(machine).some(tag => !tags.includes(tag))
  const warnings = useImpactWarnings(losesTag ? { tags: { [name]: tags } } : undefined)
  const { warnings: startWarnings, notes } = useStartOutlook(changed(form, basis, table), basis.id)
  if (machine.machine.definition.isTemplate) return together(
    h('p', `${name} is a template. To change its hardware, convert it to a VM.`),
    h('div.fields', h(TextField, { label: 'Name', hint: problem, value: form.name, set: name => set({ name }) })),
    h(Notes, { notes: form, set }),
    h(WarningList, { warnings }))
  /** @param {string} key @param {string} label @param {number} index @param {'MiB/s' | 'Mbit/s'} [unit] */
  const limit = (key, label, index, unit) => h(TextField, {
    key: `${index}/${key}`, label, value: form.limits[key] ?? '', set: text => set({ limits: { ...form.limits, [key]: text } }),
    unit, attributes: { ...!unit && { type: 'number', min: 1 }, placeholder: 'Unlimited' },
  })
  // It has the devices of the form.
  const unedited = changed({ ...form, settings: {} }, basis)
  const fields = settingFields(table, unedited)
  const memoryFields = fields.filter(({ key }) => ['minMemory', 'memoryPriority'].includes(key))
  const deviceFields = fields.filter(({ key }) => ['pciDevices', 'usbDevices', 'usb'].includes(key))
  /** @param {string} key @param {string} text */
  const setSetting = (key, text) => {
    const settings = { ...form.settings, [key]: text }
    // The firmware and the guest type determine the defaults of Secure Boot and the TPM.
    set({ settings, ...['firmware', 'guest'].includes(key) && securityOf(withSettings(basis, table, settings)) })
  }
  return together(
    h('div.fields',
      h(TextField, {
        label: 'Name', hint: isOn(machine) ? 'Shut down the VM to rename it.' : problem, value: form.name, set: name => set({ name }),
        attributes: { disabled: isOn(machine), 'aria-invalid': problem !== undefined },
      }),
      h(MemoryField, { hint: times.memory ?? times.hardware, value: form.memory, set: memory => set({ memory }), attributes: { autoFocus: true } }),
      h(TextField, {
        label: 'vCPUs', hint: times.vcpus ?? times.hardware, value: form.vcpus, set: vcpus => set({ vcpus: Number(vcpus) }),
        attributes: { type: 'number', min: 1, max: 240 },
      }),
      h(Maximums, { form, set, time: times.hardware })),
    h(WarningList, { warnings: startWarnings }),
    memoryFields.length > 0 && together(
      h(Part, { title: 'Dynamic memory' }),
      h(SettingFields, { fields: memoryFields, form: form.settings, isRunning: isOn(machine), set: setSetting })),
    h(Part, { title: 'Disks', time: times.disks }),
    h(ChangedDisks, { disks: form.disks, known, set: disks => set({ disks }), inUse }),
    h(Part, { title: 'CD-ROM drives', time: times.drives }),
    h(Drives, { drives: form.drives, set: drives => set({ drives }) }),
    h(Part, { title: 'Network adapters', time: times.interfaces }),
    h(Rows, {
      rows: form.interfaces, set: (/** @type {Adapter[]} */ interfaces) => set({ interfaces }), cells: adapterCells(bridges),
      most: 8, word: 'Add network adapter', another: newAdapter(nextName('net', form.interfaces), bridges[0], form.interfaces[0]?.model),
    }),
    deviceFields.length > 0 && together(
      h(Part, { title: 'Host devices' }),
      h('p.small.quiet', 'Only administrators can assign ', h('a', { href: pageOf('devices') }, 'device mappings'), '.'),
      h(SettingFields, { fields: deviceFields, form: form.settings, isRunning: isOn(machine), set: setSetting }),
      h(PassthroughNotes, { notes })),
    form.disks.length + form.interfaces.length > 0 && h(Part, { title: 'Limits', time: times.restarts }),
    h('div.fields',
      form.disks.flatMap(({ name }, index) =>
        [limit(`iops.${name}`, `Disk ${name} (IOPS)`, index), limit(`bandwidth.${name}`, `Disk ${name} (MiB/s)`, index, 'MiB/s')]),
      form.interfaces.map(({ name }, index) => limit(`rate.${name}`, `Adapter ${name} (Mbit/s)`, index, 'Mbit/s'))),
    h(Part, { title: 'Boot order', time: times.hardware }),
    h(BootOrder, { boot: form.boot, devices: bootDevices(form), set: boot => set({ boot }) }),
    h(Part, { title: 'System' }),
    !table && h('p.quiet', isLoading ? 'Loading the settings…' : 'These settings are not available.'),
    h(SettingFields, { fields: fields.filter(field => ![...memoryFields, ...deviceFields].includes(field)), form: form.settings, isRunning: isOn(machine), set: setSetting }),
    h(Part, { title: 'Options' }),
    h(CheckField, { label: 'Enable display (VNC)', hint: times.hardware, isOn: form.vnc, set: vnc => set({ vnc }) }),
    h(CheckField, { label: 'Restart after a crash', hint: times.restarts, isOn: form.restarts, set: restarts => set({ restarts }) }),
    'uefi' in changed(form, basis, table).firmware && h(SecurityFields, { form, set, hint: `${times.hardware ?? ''} After a change, BitLocker may ask for its recovery key.`.trim() }),
    form.hasNewKeys !== undefined && form.secureBoot && h(CheckField, {
      label: 'Trust the newer Secure Boot keys (for systems that Microsoft has signed since 2026)', isOn: form.hasNewKeys, set: hasNewKeys => set({ hasNewKeys }),
      hint: `${times.hardware ?? ''} BitLocker may then ask for its recovery key, so keep the key ready.`.trim(),
    }),
    h(Part, { title: 'Description and tags' }),
    h(Notes, { notes: form, set }),
    h(WarningList, { warnings }))
}

/** @param {{ title: string, time?: string }} props time: when a change of it takes hold */
const Part = ({ title, time }) => h('h3.subhead', title, time && h('span.quiet', time))
