import { h, useEffect, useState } from '../parts/element.js'
import { QuestionDialog } from '../parts/question.js'
import { useAddress } from '../state/address.js'
import { useStore } from '../state/store.js'
import { Manual } from '../views/manual.js'
import { pageAt } from '../views/pages.js'
import { SignInOver, SignInPage } from '../views/sign-in.js'
import { ContextMenu } from './context-menu.js'
import { Delays } from './delays.js'
import { useKeys } from './keys.js'
import { Palette } from './palette.js'
import { Tasks } from './tasks.js'
import { Top } from './top.js'
import { Tree } from './tree.js'

/** Everything in the window. */
export function Console() {
  const session = useStore(state => state.session)
  if (useAddress().parts[0] === 'manual') return h(Manual)
  return session === undefined ? null : session ? h(Frame) : h(SignInPage)
}

function Frame() {
  // What may be done on a page depends on it.
  useStore(state => JSON.stringify([state.session?.role, state.session?.seesSomeMachines, state.session?.lacksSecondFactor]))
  const hasSessionEnded = useStore(state => state.hasSessionEnded)
  const isLive = useStore(state => state.connection.isLive)
  const [drawer, setDrawer] = useState('')
  const [hasPalette, setPalette] = useState(false)
  const [hasTasks, setTasks] = useState(false)
  const [openPalette] = useState(() => () => setPalette(true))
  const { parts, query } = useAddress()
  const address = [...parts, query].join('/')
  useKeys(openPalette)
  useEffect(() => {
    setDrawer('')
    // Whoever came by the keyboard goes on in the page, not at the top of the window.
    if (document.activeElement === document.body) document.getElementById('page')?.focus({ preventScroll: true })
  }, [address])
  return h('div.console', {
    'data-drawer': drawer, className: !isLive && 'is-old',
    onClick: event => { if (event.target.closest('.page')) setDrawer('') },
    onKeyDown: event => { if (event.key === 'Escape') setDrawer('') },
  },
    h('a.skip', { href: '#page', onClick: event => { event.preventDefault(); document.getElementById('page')?.focus() } }, 'Skip to content'),
    h('div.top-area',
      h(Top, { openPalette, toggleTasks: () => setTasks(!hasTasks), toggleDrawer: name => setDrawer(drawer === name ? '' : name) }),
      h(Delays)),
    h(Tree),
    pageAt(parts, query),
    h(Tasks, { isOpen: hasTasks, setOpen: setTasks }),
    hasPalette && h(Palette, { close: () => setPalette(false) }),
    h(ContextMenu),
    h(QuestionDialog),
    hasSessionEnded && h(SignInOver))
}
