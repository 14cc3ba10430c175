import { h, together, useEffect, useState } from '../parts/element.js'
import { HelpLink } from '../parts/help-link.js'
import { useNow } from '../parts/now.js'
import { Sign } from '../parts/sign.js'
import { hereAt } from '../state/address.js'
import { retryNow } from '../state/connection.js'
import { useStore } from '../state/store.js'
import { clock, duration } from '../words/times.js'
import { offer } from './commands.js'

/**
 * What is selected, and at the right what can be done with it.
 * @param {{
 *   title: string, subject?: string, note?: string, actions: ActionGroup[], shell?: string, isFull?: boolean, help?: string,
 *   children?: ReactNode
 * }} props
 *   subject: what the actions are about, when it is not the page; shell: the command that shows the same;
 *   help: the topic of the help link, if the address does not determine it
 */
export function Page({ title, subject = title, note, actions, shell, isFull, help, children }) {
  const isLive = useStore(state => state.connection.isLive)
  useTitle(title)
  useEffect(() => offer(isLive ? actions.flat() : []))
  const reason = isLive ? commonReason(actions.flat()) : 'Actions are unavailable until the node responds.'
  return together(
    h('main.page', { id: 'page', tabIndex: -1, className: isFull && 'is-full' },
      !isLive && h(Disconnected),
      children,
      h(HelpLink, { topic: help })),
    h('aside.actions', { id: 'actions', 'aria-label': 'Actions' },
      h('h2', h('bdi', subject)),
      isLive && note && h('p', note),
      reason && h('p', reason),
      h(ActionGroups, { groups: actions.filter(group => group.length), isOff: Boolean(reason) }),
      shell && h('p.shell', 'CLI equivalent', h('code', shell))))
}

/**
 * At most one folded group is open, so that all actions fit into the pane.
 * @param {{ groups: ActionGroup[], isOff: boolean }} props isOff: no action is available, and the pane states the reason
 */
function ActionGroups({ groups, isOff }) {
  const [open, setOpen] = useState(/** @type {string | undefined} */ (undefined))
  return groups.map((actions, index) => {
    const { title, isFolded } = actions
    // Neighbors with the same reason show it once, after the last of them.
    const list = h('ul', actions.map((action, at) => h('li', { key: action.label },
      isOff ? h('div.off', action.label) : h(ActionButton, { action, showsReason: action.reason !== actions[at + 1]?.reason }))))
    /** @param {Event} event */
    const toggle = event => { event.preventDefault(); setOpen(open === title ? undefined : title) }
    return isFolded ? h('details.group', { key: title, open: open === title }, h('summary', { onClick: toggle }, title), list)
      : h('div.group', { key: title ?? index }, title && h('h3', title), list)
  })
}

/**
 * Why nothing of it can be done, when that is the same for all: then it is said once.
 * @param {Action[]} actions
 */
const commonReason = ([first, ...others]) => others.length > 0 && others.every(other => other.reason === first.reason) ? first.reason : undefined

/** @param {string} title */
export function useTitle(title) {
  const cluster = useStore(state => state.session?.cluster)
  useEffect(() => { document.title = [title, cluster, 'Apus'].filter(Boolean).join(' - ') }, [title, cluster])
}

/** @param {{ action: Action, showsReason: boolean }} props */
function ActionButton({ action: { label, key, to, run, reason, isDangerous }, showsReason }) {
  if (reason) return h('div.off', { title: reason }, label, showsReason && h('small', reason))
  const className = isDangerous && 'is-dangerous'
  const hint = key && h('kbd', { 'aria-hidden': true }, key.toUpperCase())
  const attributes = { className, 'aria-keyshortcuts': key }
  return to ? h('a', { ...attributes, href: to }, label, hint) : h('button', { ...attributes, onClick: run }, label, hint)
}

export function Disconnected() {
  const { heardAt, retryAt, doors, answering } = useStore(state => state.connection)
  const now = useNow()
  const members = useStore(state => state.cluster.status?.nodes)
  const others = doors.filter(door => members?.find(node => node.name === door.node)?.isPresent !== false)
  const open = doors.filter(door => answering.includes(door.node))
  return h('div.banner',
    h(Sign, { name: 'warning', tone: 'warning' }),
    h('p',
      h('b', { role: 'alert' }, `This node has not responded since ${clock(heardAt)}.`),
      h('small', `The data on this page is ${duration(Math.max(1000, now - heardAt))} old. Connect to another node for the current status. `,
        retryAt && retryAt > now ? `Retrying in ${Math.ceil((retryAt - now) / 1000)} s.` : 'Retrying.')),
    (open.length ? open : others).map(door =>
      h('a.button', { key: door.node, href: hereAt(door), className: open.length > 0 && 'is-primary' }, `Connect to ${door.node}`)),
    h('button.button', { onClick: retryNow }, 'Retry now'))
}
