import { machineActions } from '../actions/machines.js'
import { nodeActions } from '../actions/nodes.js'
import { h, useEffect, useLayoutEffect, useRef, useState } from '../parts/element.js'
import { vmLabel } from '../parts/vm-name.js'
import { pageOf } from '../state/address.js'
import { current, useCluster, useStore } from '../state/store.js'
import { some } from '../words/numbers.js'
import { perform } from './commands.js'

/** @typedef {{ kind: string, names: string[], x: number, y: number }} MenuTarget kind: `machines` or `nodes` */

/** @type {string[]} */
let selectedVMs = []

/**
 * Makes the menu of a selected row apply to all selected VMs, including rows that are not rendered.
 * @param {string[]} names
 */
export const useMenuSelection = names => useLayoutEffect(() => { selectedVMs = names })

/** The context menu of every link to a VM or a node, and of every table row whose header has such a link. */
export function ContextMenu() {
  const [target, setTarget] = useState(/** @type {MenuTarget | undefined} */ (undefined))
  const close = () => setTarget(undefined)
  useEffect(() => {
    const open = (/** @type {MouseEvent} */ event) => {
      const target = targetOf(event)
      if (!target) return
      event.preventDefault()
      setTarget(target)
    }
    const listeners = new AbortController()
    addEventListener('contextmenu', open, { signal: listeners.signal })
    for (const type of ['hashchange', 'resize']) addEventListener(type, close, { signal: listeners.signal })
    return () => listeners.abort()
  }, [])
  return target && h(Menu, { target, close })
}

/** @param {MouseEvent} event @returns {MenuTarget | undefined} undefined opens the menu of the browser */
function targetOf({ target, shiftKey, button, clientX: x, clientY: y }) {
  if (!(target instanceof Element) || target.closest('dialog') || (shiftKey && button === 2)) return
  const row = target.closest('tbody tr')
  const link = target.closest('a') ?? row?.querySelector('th a')
  const [, kind, name] = /^#\/(machines|nodes)\/([^/?]+)$/.exec(link?.getAttribute('href') ?? '') ?? []
  const { cluster, session } = current()
  if (kind === 'machines' ? !cluster.machines.has(name) : !cluster.nodes.has(name) || session?.seesSomeMachines) return
  return { kind, names: kind === 'machines' && row?.matches('[aria-selected="true"]') ? selectedVMs : [name], x, y }
}

/** @param {MenuTarget} target @returns {ActionGroup[]} */
function useActions({ kind, names }) {
  const cluster = useCluster()
  const session = useStore(state => state.session)
  const isLive = useStore(state => state.connection.isLive)
  const node = kind === 'nodes' && cluster.nodes.get(names[0])
  const machines = kind === 'machines' ? names.flatMap(name => cluster.machines.get(name) ?? []) : []
  const groups = node ? nodeActions(node, cluster, session) : machines.length ? machineActions(machines, session) : []
  return [
    names.length === 1 ? [{ label: 'Show details', to: pageOf(kind, names[0]) }] : [],
    ...isLive ? groups : groups.map(group => group.map(action => ({ ...action, reason: 'The node is not responding.' }))),
  ].filter(group => group.length)
}

/** @param {{ target: MenuTarget, close: () => void }} props */
function Menu({ target, close }) {
  const groups = useActions(target)
  const dialog = useRef(/** @type {HTMLDialogElement | null} */ (null))
  useLayoutEffect(() => {
    const element = dialog.current
    if (!element) return
    element.showModal()
    element.style.left = `${Math.max(0, Math.min(target.x, innerWidth - element.offsetWidth))}px`
    element.style.top = `${Math.max(0, Math.min(target.y, innerHeight - element.offsetHeight))}px`
    // Closing the dialog before its removal restores the focus.
    return () => element.close()
  }, [])
  /** @param {Heard<KeyboardEvent, HTMLElement>} event */
  const onKeyDown = event => {
    const items = [...event.currentTarget.querySelectorAll('button')]
    const index = items.findIndex(item => item === document.activeElement)
    const next = { ArrowDown: index + 1, ArrowUp: index - 1, Home: 0, End: -1 }[event.key]
    if (next !== undefined) items.at(next % items.length)?.focus()
    else if (event.key === 'Tab') close()
    else return
    event.preventDefault()
  }
  const title = some(target.kind === 'machines' ? target.names.map(vmLabel) : target.names)
  const label = `Actions for ${title}`
  return h('dialog.context-menu', {
    ref: dialog, 'aria-label': label, onClose: close, onKeyDown, onClick: event => event.target === event.currentTarget && close(),
    onContextMenu: (/** @type {MouseEvent} */ event) => { event.preventDefault(); close() },
  },
    h('p', title),
    h('div', { role: 'menu', 'aria-label': label }, groups.map((group, index) => h('div', { key: index, role: 'group', 'aria-label': group.title }, group.map(action =>
      h('button', {
        key: action.label, role: 'menuitem', className: action.isDangerous && 'is-dangerous', title: action.reason,
        'aria-disabled': Boolean(action.reason), onClick: () => { if (!action.reason) { close(); perform(action) } },
      }, action.label))))))
}
