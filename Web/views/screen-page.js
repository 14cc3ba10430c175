import { changeISO, screenReason } from '../actions/machines.js'
import { h, together, useEffect, useRef, useState } from '../parts/element.js'
import { focusOn } from '../parts/focus.js'
import { useCluster, useStore } from '../state/store.js'
import { ConsolePage } from './console-page.js'
import { Screen } from './screen.js'
import { typeClipboard } from './typing.js'

/** @typedef {import('./screen.js').RFB} RFB */

/** @param {{ name: string }} props */
export function ScreenPage({ name }) {
  const machine = useCluster().machines.get(name)
  const [screen, setScreen] = useState(/** @type {RFB | undefined} */ (undefined))
  const [isViewOnly, setViewOnly] = useState(false)
  const [isActualSize, setActualSize] = useState(false)
  const box = useRef(/** @type {HTMLElement | null} */ (null))
  useWayOut(box, screen)
  const session = useStore(state => state.session)
  const media = machine && changeISO(machine, session)
  const reason = machine && screenReason(machine)
  // Each button returns the keyboard to the guest.
  /** @param {string} label @param {() => void} act @param {boolean} [isOff] */
  const button = (label, act, isOff = !screen) =>
    h('button.button.is-slim', { onClick: () => { screen?.focus(); act() }, disabled: isOff }, label)
  return h(ConsolePage, {
    name, note: together('Keyboard input goes to the VM. Press ', h('kbd', 'Ctrl'), ' ', h('kbd', 'Alt'), ' to release the keyboard.'),
    tools: h('div.toolbar',
      button('Ctrl-Alt-Del', () => screen?.sendCtrlAltDel(), !screen || isViewOnly),
      button('Type clipboard text', () => screen && typeClipboard(screen), !screen || isViewOnly),
      media?.run && button(media.label, media.run, Boolean(media.reason)),
      button(isViewOnly ? 'Enable input' : 'View only', () => setViewOnly(!isViewOnly)),
      button(isActualSize ? 'Fit to window' : 'Actual size', () => setActualSize(!isActualSize)),
      button('Full screen', () => box.current?.requestFullscreen())),
  },
    h('div.screen-page', { ref: box },
      reason ? h('p', reason) : h(Screen, { name, isViewOnly, isActualSize, take: setScreen })))
}

/**
 * Ctrl and Alt, pressed together and nothing else, give the keyboard back to the page.
 * @param {Reference<HTMLElement | null>} box
 * @param {RFB | undefined} screen
 */
const useWayOut = (box, screen) => useEffect(() => {
  const place = box.current
  if (!place || !screen) return
  let isAlone = false
  const press = (/** @type {KeyboardEvent} */ event) => { isAlone = event.ctrlKey && event.altKey && /^(Control|Alt)$/.test(event.key) }
  const release = () => {
    if (!isAlone) return
    isAlone = false
    screen.blur()
    focusOn('.head button:not(:disabled)')
  }
  place.addEventListener('keydown', press, true)
  place.addEventListener('keyup', release, true)
  return () => {
    place.removeEventListener('keydown', press, true)
    place.removeEventListener('keyup', release, true)
  }
}, [screen])
