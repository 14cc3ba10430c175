import { h, useEffect, useState } from '../parts/element.js'
import { useDialog } from '../parts/question.js'
import { useSettingTable } from '../state/calls.js'
import { isSameJSON, reloaded, wantedOf } from '../state/machine-change.js'
import { displayNameOf, isOn } from '../state/machines.js'
import { saveDefinition, vmWithID } from '../state/save-definition.js'
import { changeCommand } from '../state/set-command.js'
import { change, current, useStore } from '../state/store.js'
import { Problem, ShellLine } from '../wizards/wizard.js'
import { adapter } from './adapter.js'
import { memory, processors } from './compute.js'
import { disk } from './disk.js'
import { drive } from './drive.js'
import { pciDevice, usbDevice } from './host-device.js'
import { backup, guest, name, notes, other, qemuUpdates, recovery } from './options.js'
import { boot, chipset, display, firmware } from './system.js'

/** @type {Record<EditorName, Editor>} */
const editors = {
  memory, processors, disk, drive, adapter, pciDevice, usbDevice, firmware, boot, display, chipset,
  name, notes, guest, recovery, backup, qemuUpdates, other,
}

/** The dialog that edits one device or one group of options of a VM. `editVM` opens it on any page. */
export function VMDialog() {
  const edit = useStore(state => state.vmEdit)
  const vm = useStore(state => state.vmEdit && vmWithID(state.vmEdit.basis.id))
  useEffect(() => {
    const close = () => { if (current().vmEdit) change({ vmEdit: undefined }) }
    addEventListener('hashchange', close)
    return () => removeEventListener('hashchange', close)
  }, [])
  // A reloaded form has another basis, and starts again.
  return edit && vm && h(OpenDialog, { key: `${edit.editor} ${edit.index} ${JSON.stringify(edit.basis)}`, edit, vm })
}

/** @param {{ edit: VMEdit, vm: VMStatus }} props */
function OpenDialog({ edit, vm }) {
  const { basis, index } = edit
  const { title, button = 'Save', Fields, start, isValid, timing } = editors[edit.editor]
  const { answer: table } = useSettingTable()
  const isLive = useStore(state => state.connection.isLive)
  const [draft, setDraft] = useState(() => edit.draft ?? start?.({ basis, vm, index }) ?? basis)
  const [problem, setProblem] = useState(edit.problem ?? '')
  const [isBusy, setBusy] = useState(false)
  const dialog = useDialog()
  const props = { draft, basis, vm, index, table }
  const isOutdated = !isBusy && !isSameJSON(wantedOf(vm), basis)
  const isReady = isLive && !isBusy && !isOutdated && !isSameJSON(draft, basis) && (isValid?.(props) ?? true)
  const command = table && changeCommand(table, basis, draft)
  const isOpen = () => current().vmEdit === edit
  const close = () => { if (isOpen()) change({ vmEdit: undefined }) }
  const reopen = (/** @type {string} */ problem) => change({ vmEdit: { ...edit, draft, problem } })
  const save = async () => {
    let isRejected = false
    /** @param {string} problem */
    const refused = problem => {
      isRejected = true
      if (isOpen()) setProblem(problem)
      else reopen(problem)
    }
    setProblem('')
    setBusy(true)
    // If the change fails later, the task list shows the error and can reopen the dialog.
    await saveDefinition(basis, draft, { refused, again: reopen })
    setBusy(false)
    if (!isRejected) close()
  }
  const reload = () => change({ vmEdit: reloaded(edit, wantedOf(vm)) })
  return h('dialog.editor', { ref: dialog, onClose: close, 'aria-labelledby': 'editor-title' },
    h('form', {
      onSubmit: event => { event.preventDefault(); if (isReady) save() },
      // The browser cannot report an invalid field in a closed section.
      onInvalid: (/** @type {Heard<Event, HTMLElement>} */ event) => event.target.closest('details')?.setAttribute('open', ''),
    },
      h('h2', { id: 'editor-title' }, title({ basis, index }), ' ', h('bdi.quiet', displayNameOf(vm))),
      h('div.editor-body',
        h(Fields, { ...props, set: (/** @type {Partial<VMDefinition>} */ part) => setDraft(draft => ({ ...draft, ...part })) }),
        command && h(ShellLine, { command }),
        h(Problem, isOutdated ? { text: 'The VM was changed by another request while this dialog was open.', reload }
          : { text: isLive ? problem : 'The node is not responding. You can save when it responds again.' })),
      h('div.editor-buttons',
        h('p.small.quiet', { role: 'status' }, isBusy ? 'Saving. You can close this dialog.' : isOn(vm) && timing?.(props)),
        h('button.button', { type: 'button', onClick: close }, isBusy ? 'Close' : 'Cancel'),
        h('button.button.is-primary', { disabled: !isReady }, button))))
}
