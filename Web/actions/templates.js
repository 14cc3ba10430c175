import { ask } from '../parts/question.js'
import { pageOf } from '../state/address.js'
import { wantedOf } from '../state/machine-change.js'
import { isOn, isTemplate, nameOf } from '../state/machines.js'
import { saveDefinition } from '../state/save-definition.js'
import { shownName } from '../words/names.js'

/**
 * Deploys VMs from a template, and converts between a VM and a template.
 * @param {VMStatus} vm
 * @param {string} [reason] why the actions are unavailable
 * @returns {Action[]}
 */
export const templateActions = (vm, reason) => isTemplate(vm) ? [
  { label: 'Deploy VMs…', to: pageOf('machines', nameOf(vm), 'deploy'), reason },
  { label: 'Convert to VM…', run: () => convert(vm), reason },
] : [
  { label: 'Convert to template…', run: () => convert(vm), reason: reason ?? (isOn(vm) || vm.savedAt ? 'Shut down the VM first.' : undefined) },
]

/** @param {VMStatus} vm */
async function convert(vm) {
  const basis = wantedOf(vm)
  const answer = await ask({
    title: `Convert ${shownName(basis)} to a ${isTemplate(vm) ? 'VM' : 'template'}?`, yes: 'Convert',
    text: isTemplate(vm) ? 'You can then start and change it. VMs that were deployed from it are not affected.'
      : 'A template cannot be started or changed until you convert it back. If the guest has run, first remove its identity with "cloud-init clean --machine-id" or Sysprep.',
  })
  if (answer === undefined) return
  const definition = { ...basis, isTemplate: !isTemplate(vm) || undefined }
  saveDefinition(basis, definition)
}
