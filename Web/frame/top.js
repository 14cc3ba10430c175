import { h, useEffect, useRef, useState } from '../parts/element.js'
import { Icon, Sign } from '../parts/sign.js'
import { pageOf } from '../state/address.js'
import { delayOf } from '../state/cluster.js'
import { complaints } from '../state/complaints.js'
import { signOut } from '../state/session.js'
import { useCluster, useStore } from '../state/store.js'
import { tasksOf } from '../state/tasks.js'
import { counted } from '../words/numbers.js'
import { reportCondition, verdictOf } from '../words/protection.js'
import { setting, toggleTheme } from './settings.js'

/** @param {{ openPalette: () => void, toggleTasks: () => void, toggleDrawer: (name: string) => void }} props */
export function Top({ openPalette, toggleTasks, toggleDrawer }) {
  const session = useStore(state => state.session)
  const cluster = useCluster()
  const isLive = useStore(state => state.connection.isLive)
  const { tone, word: sentence } =
    isLive ? verdictOf(cluster.status?.protection, complaints(cluster), delayOf(cluster, 'cluster') !== undefined) : reportCondition(undefined)
  const running = tasksOf(cluster).filter(task => !task.outcome).length
  return h('header.top',
    h('button.tool.drawer', { onClick: () => toggleDrawer('tree'), 'aria-label': 'Cluster tree' }, h(Icon, { name: 'menu' })),
    h('a.brand', { href: pageOf() }, h('svg', { 'aria-hidden': true }, h('use', { href: '#apus' })), h('span', session?.cluster ?? 'Apus')),
    cluster.status && h('a.health', { href: pageOf(), title: sentence, className: tone !== 'good' && `is-${tone}` },
      h(Sign, { name: tone, tone }), h('span', { role: 'status' }, sentence)),
    h('div.tools',
      h('button.find', { onClick: openPalette, 'aria-label': 'Search or run a command Ctrl K' },
        h(Icon, { name: 'find' }), h('span', 'Search or run a command'), ' ', h('kbd', 'Ctrl K')),
      running > 0 && h('button.tool.running', { onClick: toggleTasks },
        h(Sign, { name: 'moving', tone: 'moving' }), counted(running, 'task')),
      h('button.tool.theme', { onClick: toggleTheme, 'aria-label': 'Toggle dark mode' }, h(Icon, { name: 'theme' })),
      h(UserMenu),
      h('button.tool.drawer.for-actions', { onClick: () => toggleDrawer('actions'), 'aria-label': 'Actions' }, h(Icon, { name: 'more' }))))
}

function UserMenu() {
  const session = useStore(state => state.session)
  const [isOpen, setOpen] = useState(false)
  const place = useRef(/** @type {HTMLElement | null} */ (null))
  useEffect(() => {
    if (!isOpen) return
    const leave = (/** @type {PointerEvent} */ { target }) => {
      if (target instanceof Node && !place.current?.contains(target)) setOpen(false)
    }
    const escape = (/** @type {KeyboardEvent} */ { key }) => { if (key === 'Escape') setOpen(false) }
    addEventListener('pointerdown', leave)
    addEventListener('keydown', escape)
    return () => {
      removeEventListener('pointerdown', leave)
      removeEventListener('keydown', escape)
    }
  }, [isOpen])
  return h('div', { ref: place },
    h('button.tool', { onClick: () => setOpen(!isOpen), 'aria-expanded': isOpen, 'aria-label': `User ${session?.user ?? ''}` },
      h(Icon, { name: 'user' }), h('span.name', session?.user)),
    isOpen && h('div.menu',
      h('p', h('b', session?.user), h('br'), h('small.quiet', `${session?.role} on ${session?.node}`)),
      h('label',
        h('input', {
          type: 'checkbox', defaultChecked: setting('letters') !== 'off',
          onChange: event => setting('letters', event.target.checked ? 'on' : 'off'),
        }),
        'Enable single-key shortcuts'),
      h('button', { onClick: toggleTheme }, h(Icon, { name: 'theme' }), 'Toggle dark mode'),
      h('a', { href: pageOf('password'), onClick: () => setOpen(false) }, h(Icon, { name: 'user' }), 'Change password…'),
      h('a', { href: pageOf('second-factor'), onClick: () => setOpen(false) }, h(Icon, { name: 'lock' }), 'Two-factor authentication…'),
      h('button', { onClick: signOut }, h(Icon, { name: 'lock' }), 'Sign out')))
}
