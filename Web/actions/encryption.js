import { ask } from '../parts/question.js'
import { saveFile } from '../parts/save-file.js'
import { vmLabel } from '../parts/vm-name.js'
import { route } from '../state/calls.js'
import { keyIDOf, newKey } from '../state/encryption.js'
import { order } from '../state/orders.js'
import { refusal } from '../state/session.js'

/**
 * The actions that encrypt or decrypt a VM.
 * @param {VMStatus} status
 * @param {Session | null | undefined} session
 * @returns {Action[]}
 */
export function encryptionActions({ machine: { encryption, definition: { name } } }, session) {
  const reason = refusal(session, 'administrator')
  if (!encryption) return [{ label: 'Encrypt…', run: () => encrypt(name, `Encrypt ${vmLabel(name)}?`, 'Encrypt'), reason }]
  return [
    { label: 'Rotate key…', run: () => encrypt(name, `Encrypt ${vmLabel(name)} with the current key?`, 'Rotate key'), reason },
    { label: 'Decrypt…', run: () => decrypt(name), reason },
  ]
}

const spaceNote = 'The VM can keep running. Each volume needs as much free space as the VM uses on it.'

/** @param {string} name @param {string} title @param {string} yes */
const encrypt = (name, title, yes) => ask({
  title, yes, text: `The disks, snapshots, saved memory and firmware state are copied, and the previous data is erased. ${spaceNote}`,
  submit: (_, callbacks) => order(`Encrypting ${name}`, 'POST', route('machines', name, 'encryption'), { isEncrypted: true }, callbacks),
})

/** @param {string} name */
const decrypt = name => ask({
  title: `Decrypt ${vmLabel(name)}?`, yes: 'Decrypt', isDangerous: true,
  text: `Anyone who can read the storage can then read the data of the VM. ${spaceNote}`,
  submit: (_, callbacks) => order(`Decrypting ${name}`, 'POST', route('machines', name, 'encryption'), { isEncrypted: false }, callbacks),
})

/**
 * Generates a key in the browser. The cluster receives it only after the user has saved it.
 * @param {string} cluster the name of the cluster
 * @param {() => void} changed
 */
export async function createKey(cluster, changed) {
  const confirmed = await ask({
    title: 'Create an encryption key?', yes: 'Download key',
    text: 'Your browser generates the key and saves it as a file. This file is the recovery key. The cluster never shows the key again.',
  })
  if (confirmed === undefined) return
  const key = newKey()
  const file = `apus-${cluster}-${await keyIDOf(key)}.key`
  saveFile(file, key, 'application/octet-stream')
  ask({
    title: 'Have you saved the key?', yes: 'Add key',
    text: `Check that your browser has saved ${file}, and store the file outside the cluster. `
      + 'If you lose all nodes, you cannot read encrypted VMs without it.',
    submit: (_, callbacks) => addKey({ key, isCurrent: true }, callbacks, changed),
  })
}

/** @param {() => void} changed */
export const importKey = changed => ask({
  title: 'Import an encryption key?', yes: 'Import', field: { label: 'Content of the key file', isSecret: true },
  choice: { label: 'Use it for new and converted VMs' },
  text: 'Import the keys of the previous cluster after you restore its configuration.',
  submit: ({ text, isChecked }, callbacks) => addKey({ key: text.trim(), isCurrent: isChecked }, callbacks, changed),
})

/** @param {{ key: string, isCurrent: boolean }} request @param {import('../state/orders.js').Hearing} callbacks @param {() => void} changed */
const addKey = (request, callbacks, changed) =>
  order('Adding an encryption key', 'POST', route('encryption', 'keys'), request, callbacks).then(changed)

/** @param {string} id @param {() => void} changed */
export const removeKey = (id, changed) => ask({
  title: `Remove the key ${id}?`, yes: 'Remove', isDangerous: true,
  text: 'Keep the key file for as long as you keep array snapshots from the time when VMs used the key.',
  submit: (_, callbacks) => order(`Removing the key ${id}`, 'DELETE', route('encryption', 'keys', id), undefined, callbacks).then(changed),
})

/** @param {string} label @param {SharedDiskStatus} disk */
export function toggleVolumePolicy(label, { id, requiresEncryption }) {
  const isRequired = !requiresEncryption
  ask({
    title: isRequired ? `Require encryption on ${label}?` : `Allow unencrypted VMs on ${label}?`, yes: isRequired ? 'Require' : 'Allow',
    text: isRequired ? 'New VMs on the volume are encrypted automatically, and unencrypted VMs cannot move there.'
      : 'Encrypted VMs stay encrypted. New VMs are encrypted only on request.',
    submit: (_, callbacks) =>
      order(`Setting the encryption policy of ${label}`, 'POST', route('disks', 'encryption'), { volume: id, isRequired }, callbacks),
  })
}
