import { generalBackupActions } from '../actions/backups.js'
import { clusterActions } from '../actions/cluster.js'
import { createRuleSet } from '../actions/firewall.js'
import { addImage } from '../actions/images.js'
import { importVMs } from '../actions/imports.js'
import { machineActions } from '../actions/machines.js'
import { createNetwork } from '../actions/networks.js'
import { createDeviceMapping } from '../actions/passthrough.js'
import { nodeActions } from '../actions/nodes.js'
import { addShare } from '../actions/shares.js'
import { settingActions } from '../actions/vm-settings.js'
import { h, useEffect, useId, useMemo, useState } from '../parts/element.js'
import { useDialog } from '../parts/question.js'
import { ConditionSign, Icon } from '../parts/sign.js'
import { eventsAbout, pageOf } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { volumesOf } from '../state/disks.js'
import { displayNameOf, nameOf, sortedMachines } from '../state/machines.js'
import { addressesOf, matchesAction, matchesLabel, matchesWords, search, searchNameOf, wordsOf } from '../state/search.js'
import { machineRefusal, refusal } from '../state/session.js'
import { useCluster, useStore } from '../state/store.js'
import { allTags } from '../state/tags.js'
import { machineCondition, nodeCondition } from '../words/conditions.js'
import { shownName } from '../words/names.js'
import { offered, perform } from './commands.js'

/** @typedef {{ group: string, label: string, mark: ReactNode, note?: string, action: Action }} Hit */

const shownOfEach = 6
const actionsShown = 8

/**
 * Finds whatever has a name, and does whatever can be done here.
 * @param {{ close: () => void }} props
 */
export function Palette({ close }) {
  const cluster = useCluster()
  const session = useStore(state => state.session)
  const [text, setText] = useState('')
  const [at, setAt] = useState(0)
  const dialog = useDialog()
  const list = useId()
  const seesCluster = session?.cluster && !refusal(session, 'reader')
  const { answer: images } = /** @type {Answer<ImageStatus[]>} */ (useAnswer(seesCluster ? route('images') : undefined))
  const { answer: networks } = /** @type {Answer<NetworkStatus[]>} */ (useAnswer(seesCluster ? route('cluster', 'networks') : undefined))
  const hits = useMemo(() => find(text, cluster, session, images, networks), [text, cluster, session, images, networks])
  const chosen = Math.min(at, hits.length - 1)
  useEffect(() => { document.getElementById(`${list}-${chosen}`)?.scrollIntoView({ block: 'nearest' }) }, [chosen])
  /** @param {Hit | undefined} hit */
  const choose = hit => {
    if (!hit || hit.action.reason) return
    close()
    perform(hit.action)
  }
  return h('dialog.palette', { ref: dialog, onClose: close, 'aria-label': 'Search and commands',
    onClick: event => event.target === event.currentTarget && close(),
    onKeyDown: event => {
      const step = { ArrowDown: 1, ArrowUp: -1 }[event.key]
      if (step) setAt((chosen + step + hits.length) % hits.length)
      else if (event.key === 'Enter') choose(hits[chosen])
      // A field for searching would keep the first one for itself, to be emptied.
      else if (event.key === 'Escape') close()
      else return
      event.preventDefault()
    } },
    h('input.input', {
      type: 'search', role: 'combobox', value: text, autoComplete: 'off',
      placeholder: 'VM, node, IP address, tag, volume, network, image, page or action',
      'aria-label': 'Search or run a command', 'aria-expanded': true, 'aria-controls': list,
      'aria-activedescendant': hits[chosen] && `${list}-${chosen}`,
      onChange: event => { setText(event.target.value); setAt(0) },
    }),
    h('ul', { role: 'listbox', id: list, 'aria-label': 'Search results' },
      hits.flatMap((hit, index) => [
        hit.group !== hits[index - 1]?.group && h('li.group', { key: hit.group, role: 'presentation' }, hit.group),
        h('li', {
          key: `${hit.group}/${hit.label}`, id: `${list}-${index}`, role: 'option', 'aria-selected': index === chosen,
          'aria-disabled': Boolean(hit.action.reason), onClick: () => choose(hit),
        },
          hit.mark, h('span', hit.label), hit.note && h('small', hit.note)),
      ])),
    !hits.length && h('p', 'No results.'),
    h('p', h('kbd', '↑'), h('kbd', '↓'), 'select', h('kbd', 'Enter'), 'open', h('kbd', 'Esc'), 'close'))
}

/** @type {{ label: string, icon: string, to: string, role?: Role, isForSome?: boolean }[]} role: who alone may enter; isForSome: also who sees some machines */
const pages = [
  { label: 'Overview', icon: 'cluster', to: pageOf() },
  { label: 'VMs', icon: 'machine', to: pageOf('machines'), isForSome: true },
  { label: 'Templates', icon: 'machine', to: `${pageOf('machines')}?state=template`, isForSome: true },
  { label: 'Deleted VMs', icon: 'machine', to: pageOf('deleted-machines'), isForSome: true },
  { label: 'Imports', icon: 'machine', to: pageOf('imports') },
  { label: 'Nodes', icon: 'node', to: pageOf('nodes') },
  { label: 'Storage', icon: 'storage', to: pageOf('storage') },
  { label: 'Images', icon: 'image', to: pageOf('images') },
  { label: 'Networks', icon: 'network', to: pageOf('networks') },
  { label: 'Firewall', icon: 'firewall', to: pageOf('firewall') },
  { label: 'Device mappings (PCI and USB passthrough)', icon: 'device', to: pageOf('devices') },
  { label: 'Validation reports', icon: 'report', to: pageOf('reports') },
  { label: 'Tasks', icon: 'tasks', to: pageOf('tasks'), isForSome: true },
  { label: 'Events', icon: 'events', to: pageOf('events'), isForSome: true },
  { label: 'Backups', icon: 'storage', to: pageOf('backups') },
  { label: 'Backup repositories', icon: 'storage', to: pageOf('repositories') },
  { label: 'Replication', icon: 'cluster', to: pageOf('replication') },
  { label: 'Maintenance', icon: 'maintenance', to: pageOf('maintenance') },
  { label: 'Notifications', icon: 'receiver', to: pageOf('receivers'), role: 'administrator' },
  { label: 'Audit log', icon: 'tasks', to: pageOf('audit'), role: 'administrator' },
  { label: 'Users', icon: 'user', to: pageOf('users'), role: 'administrator' },
  { label: 'Directory (Active Directory, LDAP)', icon: 'user', to: pageOf('directory'), role: 'administrator' },
  { label: 'Manual', icon: 'help', to: pageOf('manual'), isForSome: true },
]

/**
 * The actions that the palette offers on every page. They only open a form. Otherwise "start" and Enter would start witness maintenance.
 * @param {Cluster} cluster
 * @param {State['session']} session
 * @returns {Action[]}
 */
const globalActions = (cluster, session) => [
  ...clusterActions(cluster, session).flat().filter(action => action.to),
  importVMs(cluster, session), addImage(session), createNetwork(session), createRuleSet(session), createDeviceMapping(session), addShare(session),
  ...generalBackupActions(session).filter(({ label }) => label.endsWith('…')),
  { label: 'Add user…', to: pageOf('add-user'), reason: refusal(session, 'administrator') },
]

/**
 * @param {string} text
 * @param {Cluster} cluster
 * @param {State['session']} session
 * @param {ImageStatus[]} images
 * @param {NetworkStatus[]} networks
 * @returns {Hit[]}
 */
function find(text, cluster, session, images = [], networks = []) {
  const wanted = text.trim().toLowerCase()
  const fits = (/** @type {string} */ label) => matchesLabel(wanted, label)
  const machines = !wanted ? []
    : search(wanted, sortedMachines(cluster), searchNameOf, addressesOf, ({ machine }) => machine.definition.description).slice(0, shownOfEach)
  const seesCluster = Boolean(wanted && session?.cluster && !session.seesSomeMachines)
  const networkNames = search(wanted, networks, ({ network }) => network.name, () => [], ({ network }) => network.note)
    .map(({ network }) => network.name)
  const commands = [...offered(), ...wanted && session?.cluster ? globalActions(cluster, session) : []]
    .filter((action, index, all) => !action.reason && fits(action.label) && all.findIndex(({ label }) => label === action.label) === index)
  /** @param {string} group @param {string} icon @param {string[]} names @param {(name: string) => string} page @returns {Hit[]} */
  const links = (group, icon, names, page) => names.slice(0, wanted ? shownOfEach : 0)
    .map(label => ({ group, label, mark: h(Icon, { name: icon }), action: { label, to: page(label) } }))
  const nodes = session?.seesSomeMachines ? []
    : search(wanted, [...cluster.nodes.values()], node => node.name, node => [node.address]).slice(0, shownOfEach)
  return [
    ...machines.map(machine =>
      place('VMs', displayNameOf(machine), machineCondition(machine), pageOf('machines', nameOf(machine)), machine.owner)),
    ...nodes.map(node => place('Nodes', node.name, nodeCondition(node, cluster), pageOf('nodes', node.name))),
    ...links('Tags', 'machine', allTags(sortedMachines(cluster)).filter(fits), tag => `${pageOf('machines')}?tag=${encodeURIComponent(tag)}`),
    ...links('Volumes', 'storage', seesCluster ? volumesOf(cluster).map(volume => volume.label).filter(fits) : [],
      label => pageOf('storage', label)),
    ...links('Networks', 'network', networkNames, () => pageOf('networks')),
    ...links('Images', 'image', images.map(shownName).filter(fits), () => pageOf('images')),
    ...commands.slice(0, shownOfEach).map(asAction),
    ...pages.filter(page => fits(page.label) && !(page.isForSome ? machineRefusal : refusal)(session, page.role ?? 'reader')).map(({ icon, isForSome, ...action }) =>
      ({ group: 'Pages', label: action.label, mark: h(Icon, { name: icon }), action })),
    ...wanted ? matchingActions(wanted.split(/\s+/), cluster, session) : [],
  ]
}

/** @type {WeakMap<VMStatus, string>} The words of all actions of a VM. With them, a search skips most VMs without building their actions. */
const actionWords = new WeakMap()

/**
 * Node and VM actions for a search such as "migrate", "drain n1" or "stop web1". An exact name in the search hides all other nodes and VMs.
 * @param {string[]} terms
 * @param {Cluster} cluster
 * @param {State['session']} session
 * @returns {Hit[]}
 */
function matchingActions(terms, cluster, session) {
  /** @param {string} group @param {string} name @param {string} searchName @param {Action[]} actions */
  const hitsOf = (group, name, searchName, actions) => actions.filter(({ label }) => matchesAction(terms, searchName, label))
    .map(action => ({ ...asAction(action), group, label: `${name}: ${action.label}`, note: action.reason }))
  const nodeHits = (/** @type {NodeStatus} */ node) => hitsOf('Node actions', node.name, node.name, nodeActions(node, cluster, session).flat())
  /** @param {VMStatus} machine */
  const vmHits = machine => {
    const words = actionWords.get(machine)
    if (words && !matchesWords(terms, searchNameOf(machine), words)) return []
    const actions = [...machineActions([machine], session).flat(), ...settingActions(machine, session), { label: 'Events', to: eventsAbout(nameOf(machine)) }]
    actionWords.set(machine, actions.map(({ label }) => wordsOf(label)).join(''))
    return hitsOf('VM actions', displayNameOf(machine), searchNameOf(machine), actions)
  }
  const isAvailable = (/** @type {Hit} */ hit) => !hit.action.reason
  const nodes = session?.seesSomeMachines ? [] : [...cluster.nodes.values()]
  const namedNodes = nodes.filter(node => terms.includes(node.name))
  const namedVMs = [...new Set(terms)].flatMap(term => cluster.machines.get(term) ?? [])
  if (namedNodes.length || namedVMs.length) {
    const hits = [...namedVMs.flatMap(vmHits), ...namedNodes.flatMap(nodeHits)]
    // If no action is available, the results show the reasons.
    return (hits.some(isAvailable) ? hits.filter(isAvailable) : hits).slice(0, actionsShown)
  }
  /** @type {Hit[]} */
  const hits = []
  for (const machine of sortedMachines(cluster)) {
    hits.push(...vmHits(machine).filter(isAvailable))
    if (hits.length >= actionsShown) break
  }
  // A node that the search does not name offers only forms. Otherwise "pause" and Enter would pause the first node.
  hits.push(...nodes.flatMap(nodeHits).filter(hit => isAvailable(hit) && hit.action.to))
  return (hits.length ? hits : sortedMachines(cluster).slice(0, 3).flatMap(vmHits)).slice(0, actionsShown)
}

/** @param {string} group @param {string} label @param {Condition} is @param {string} to @param {string} [node] @returns {Hit} */
const place = (group, label, is, to, node) =>
  ({ group, label, mark: h(ConditionSign, { is }), note: node ? `${is.word} on ${node}` : is.word, action: { label, to } })

/** @param {Action} action @returns {Hit} */
const asAction = action => ({ group: 'Actions', label: action.label, mark: h(Icon, { name: 'more' }), action })
