import { offer } from '../frame/commands.js'
import { Disconnected, useTitle } from '../frame/page.js'
import { h, together, useEffect, useLayoutEffect, useRef, useState } from '../parts/element.js'
import { focusOn } from '../parts/focus.js'
import { HelpLink } from '../parts/help-link.js'
import { linked } from '../parts/message.js'
import { go, replace, useAddress } from '../state/address.js'
import { useStore } from '../state/store.js'
import { useLeaveGuard } from './leave-guard.js'

/**
 * @typedef {object} Step
 * @property {string} title
 * @property {() => ReactNode} show
 * @property {boolean} [isReady] whether the user may go on
 * @property {string} [word] on the button that goes on
 * @property {() => unknown} [next] what that button does, when it is more than going on
 * @property {() => ReactNode} [buttons] in the place of Back, Cancel and that one
 */

/**
 * A page of steps, one of which is shown.
 * @param {{ title: string, note?: string, cancel: string, steps: Step[] }} props cancel: the page that it leads to
 */
export function Wizard({ title, note, cancel, steps }) {
  const { at, goTo, work } = useStep()
  const isLive = useStore(state => state.connection.isLive || !state.session?.cluster)
  const [isBusy, setBusy] = useState(false)
  const isFirst = useRef(true)
  const step = steps[at - 1] ?? steps[0]
  const hasSteps = steps.length > 1
  const input = useRef({ isEntered: false, isSubmitted: false }).current
  const discard = () => { input.isEntered = false }
  const recordEdit = () => Object.assign(input, { isEntered: true, isSubmitted: false })
  // A step with its own buttons shows progress or a result. Submitted input is at risk again only if the node has rejected it.
  const isRejected = () => !isBusy && Boolean(document.querySelector('.body .refused'))
  useLeaveGuard(() => input.isEntered && !work && !step.buttons && (!input.isSubmitted || isRejected()), discard)
  useTitle(title)
  useEffect(() => offer([]))
  // What was chosen lives as long as the page. Opened anew, a wizard begins at its first step, unless work is under way.
  useLayoutEffect(() => { if (at > 1 && !work) replace(location.hash.replace(/step=\d+/, 'step=1')) }, [])
  useEffect(() => {
    if (!isFirst.current) focusOn('.body h2')
    isFirst.current = false
    input.isSubmitted = false
  }, [at])
  const canGoOn = !step.buttons && step.isReady !== false && !isBusy
  const next = async () => {
    const invalid = /** @type {HTMLInputElement | null} */ (document.querySelector('.body :is(.quantity, .join-token):invalid'))
    if (invalid) return void invalid.reportValidity()
    setBusy(true)
    input.isSubmitted = Boolean(step.next)
    await (step.next ?? (() => goTo(at + 1)))()
    setBusy(false)
  }
  /** @param {Heard<KeyboardEvent, HTMLElement>} event */
  const enter = event => { if (canGoOn && event.key === 'Enter' && event.target.matches('.fields input')) next() }
  return h('main.page.wizard', { id: 'page', tabIndex: -1, onKeyDown: enter, className: !hasSteps && 'is-single' },
    h(hasSteps ? 'nav.steps' : 'div.steps', { 'aria-label': hasSteps ? 'Steps' : undefined },
      h('h1', title, note && h('small', note)),
      hasSteps && h('ol', steps.map(({ title }, index) =>
        h('li', { key: title, className: index + 1 < at && 'is-done', 'aria-current': index + 1 === at ? 'step' : undefined }, title)))),
    h('div.body', { key: at, onChange: recordEdit, onInput: recordEdit },
      !isLive && h(Disconnected),
      h('h2', { tabIndex: -1 }, step.title),
      step.show()),
    h('div.buttons', step.buttons ? step.buttons() : together(
      at > 1 ? h('button.button', { onClick: () => goTo(at - 1) }, 'Back') : h('span'),
      h('a.button', { href: cancel, onClick: discard }, 'Cancel'),
      h('button.button.is-primary', { onClick: next, disabled: !canGoOn }, step.word ?? 'Next'))),
    h(HelpLink, {}))
}

/** The step stands in the address, so that the browser's "back" goes a step back; so does the work that a wizard has begun. */
export function useStep() {
  const { query } = useAddress()
  /** @param {number} step @param {string} [work] */
  const goTo = (step, work) => {
    const next = new URLSearchParams(query)
    next.set('step', String(step))
    if (work) next.set('work', work)
    else next.delete('work')
    go(`${location.hash.split('?')[0]}?${next}`)
  }
  return { at: Number(query.get('step') ?? 1), work: query.get('work') ?? undefined, goTo }
}

/**
 * The buttons of a last step.
 * @param {{ to: string, word?: string, note?: string }} props
 */
export const Close = ({ to, word = 'Close', note }) => together(h('span.quiet', note), h('a.button.is-primary', { href: to }, word))

/**
 * Why it cannot go on so, where it is seen.
 * @param {{ text?: string, reload?: () => void }} props reload: offers to replace the input with the current settings
 */
export function Problem({ text, reload }) {
  const element = useRef(/** @type {HTMLElement | null} */ (null))
  useEffect(() => { element.current?.scrollIntoView({ block: 'nearest' }) }, [Boolean(text)])
  if (!text) return null
  return h('div.refused', { ref: element, role: 'alert' },
    h('p', linked(text)), reload && h('button.button.is-slim', { type: 'button', onClick: reload }, 'Reload form'))
}

/**
 * Gives a form the property `reload`, which discards its state, so that it reads the settings and their revision again.
 * @template {object} Props
 * @param {(props: Props & { reload: () => void }) => ReactNode} Form
 * @returns {(props: Omit<Props, 'reload'>) => ReactNode}
 */
export const reloadable = Form => props => {
  const [loads, setLoads] = useState(0)
  return h(Form, /** @type {any} */ ({ ...props, key: loads, reload: () => setLoads(loads + 1) }))
}

/** @param {{ command: string }} props */
export const ShellLine = ({ command }) =>
  h('p.shell-line', 'CLI equivalent', h('code', command),
    navigator.clipboard && h('button.button.is-slim', { type: 'button', onClick: () => navigator.clipboard.writeText(command) }, 'Copy'))
