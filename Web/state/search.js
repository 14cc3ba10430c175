import { guestAddresses } from './machines.js'

/** @type {Record<string, string | undefined>} other search terms for an action, by its label */
const synonyms = {
  'Shut down…': 'stop shutdown', 'Power off…': 'stop poweroff kill', 'Restart…': 'reboot', 'Migrate…': 'move', 'Back up…': 'backup',
  'Delete…': 'remove', 'Open console': 'display screen vnc', 'Drain…': 'evacuate maintenance', 'Evict…': 'remove',
  'Take snapshot…': 'checkpoint create', 'Add image…': 'upload iso images', 'Create network…': 'add new vlan switch', 'Add user…': 'create new account',
  'Create VM…': 'add new', Images: 'iso upload', Manual: 'help documentation',
  'Change ISO…': 'mount unmount insert eject attach cd cd-rom cdrom dvd media image', 'Rename…': 'change name', 'Edit settings…': 'hardware change',
  'Edit memory…': 'ram dynamic change resize', 'Edit processors…': 'cpu cpus vcpu vcpus cores change', 'Edit firmware…': 'uefi bios secure boot tpm',
  'Add network adapter…': 'nic new', 'Add disk…': 'new', 'Edit description and tags…': 'notes', 'Edit recovery options…': 'crash fault tolerance',
}

/** @param {string} label of an action for one device, such as "Edit disk root…" */
const deviceSynonyms = label => label.startsWith('Edit disk ') ? 'grow resize expand extend' : label.startsWith('Edit adapter ') ? 'nic network vlan' : ''

/**
 * The identifier and the typed name of a VM in lowercase, for a search.
 * @param {VMStatus} machine
 */
export const searchNameOf = ({ machine: { definition: { name, displayName } } }) => displayName ? `${displayName.toLowerCase()} ${name}` : name

/**
 * Whether all search terms match an action or the name of its VM or node. Verbs match from their first letter, so "start" does not find
 * "Restart".
 * @param {string[]} terms in lowercase
 * @param {string} name
 * @param {string} label
 */
export const matchesAction = (terms, name, label) => matchesWords(terms, name, wordsOf(label))

/**
 * The words by which a search finds an action.
 * @param {string} label
 */
export const wordsOf = label => ` ${label.toLowerCase()} ${synonyms[label] ?? deviceSynonyms(label)}`

/** @param {string[]} terms @param {string} name @param {string} words one or more results of `wordsOf` */
export const matchesWords = (terms, name, words) => terms.every(term => name.includes(term) || words.includes(` ${term}`))

/**
 * Whether a search matches the label of an action or a page, or its synonyms.
 * @param {string} text in lowercase
 * @param {string} label
 */
export const matchesLabel = (text, label) => label.toLowerCase().includes(text) || matchesAction(text.split(/\s+/), '', label)

/**
 * The reported and the configured IP addresses of a VM, and its MAC addresses.
 * @param {VMStatus} machine
 */
export const addressesOf = machine => [
  ...guestAddresses(machine),
  ...machine.machine.definition.interfaces.flatMap(({ mac, addresses = [] }) => [mac, ...addresses.map(address => address.split('/')[0])]),
]

/**
 * Finds items by a part of their name or by the start of an address, and then by their description. Exact matches come first.
 * @template Item
 * @param {string} text in lowercase
 * @param {Item[]} items
 * @param {(item: Item) => string} nameOf
 * @param {(item: Item) => string[]} addressesOf
 * @param {(item: Item) => string | undefined} [descriptionOf]
 */
export function search(text, items, nameOf, addressesOf, descriptionOf = () => undefined) {
  const keysOf = (/** @type {Item} */ item) => /[.:]/.test(text) ? [nameOf(item), ...addressesOf(item)] : [nameOf(item)]
  const matches = items.filter(item => nameOf(item).includes(text) || keysOf(item).some(key => key.startsWith(text)))
  const described = items.filter(item => descriptionOf(item)?.toLowerCase().includes(text))
  return [...new Set([...matches.filter(item => keysOf(item).includes(text) || nameOf(item).endsWith(` ${text}`)), ...matches, ...described])]
}
