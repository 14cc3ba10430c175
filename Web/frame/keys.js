import { useEffect } from '../parts/element.js'
import { focusOn } from '../parts/focus.js'
import { offered, perform } from './commands.js'
import { setting } from './settings.js'

const panes = '.tree, .page, .actions, .tasks'
const usable = 'a[href], button:not(:disabled), summary, input, select, textarea, [tabindex="0"]'

/**
 * The keys that work everywhere.
 * @param {() => void} openPalette
 */
export const useKeys = openPalette => useEffect(() => {
  const press = (/** @type {KeyboardEvent} */ event) => {
    const { key, target } = event
    if (!(target instanceof Element) || target.closest('.screen, .serial, dialog')) return
    if ((event.ctrlKey || event.metaKey) && key.toLowerCase() === 'k') openPalette()
    else if (key === 'F6') focusPane(event.shiftKey ? -1 : 1)
    else if (event.ctrlKey || event.metaKey || event.altKey || isWritten(target)) return
    // A user who believes that the guest has the keyboard may be typing a password.
    else if (document.querySelector('.screen-page')) return
    else if (key === '/') focusOn('.page input[type="search"]')
    else if (!doLetter(key)) return
    event.preventDefault()
  }
  addEventListener('keydown', press)
  return () => removeEventListener('keydown', press)
}, [openPalette])

/**
 * Whether letters belong to a field.
 * @param {Element} target
 */
const isWritten = target => target.matches('input:not([type="checkbox"], [type="radio"]), select, textarea')

/** @param {string} key */
function doLetter(key) {
  const action = setting('letters') !== 'off' && offered().find(action => action.key === key.toLowerCase())
  if (action) perform(action)
  return action
}

/** @param {number} step */
function focusPane(step) {
  const all = [...document.querySelectorAll(panes)].filter(pane => getComputedStyle(pane).visibility !== 'hidden')
  const at = all.findIndex(pane => pane.contains(document.activeElement))
  const next = all[(Math.max(at, 0) + step + all.length) % all.length]
  const first = next?.querySelector(usable) ?? next
  if (first instanceof HTMLElement) first.focus()
}
