import { useEffect, useRef } from '../parts/element.js'
import { ask } from '../parts/question.js'

/** @param {string} hash */
const pathOf = hash => hash.split('?')[0]

/**
 * Asks before a link, the browser's Back button or a reload discards what the user has entered in a wizard.
 * @param {() => boolean} hasInput whether leaving would discard input at this moment
 * @param {() => void} discard makes `hasInput` return false
 */
export function useLeaveGuard(hasInput, discard) {
  const latest = useRef({ hash: location.hash, hasInput })
  latest.current = { hash: location.hash, hasInput }
  useEffect(() => {
    // popstate precedes hashchange, so the wizard's address is restored before another page is rendered.
    const onNavigation = async () => {
      const { hash, hasInput } = latest.current
      if (pathOf(location.hash) === pathOf(hash) || !hasInput()) return
      history.pushState(null, '', hash)
      const answer = await ask({ title: 'Leave this form?', text: 'Your entries will be discarded.', yes: 'Leave', isDangerous: true })
      if (answer === undefined) return
      discard()
      history.back()
    }
    const onUnload = (/** @type {BeforeUnloadEvent} */ event) => { if (latest.current.hasInput()) event.preventDefault() }
    addEventListener('popstate', onNavigation)
    addEventListener('beforeunload', onUnload)
    return () => {
      removeEventListener('popstate', onNavigation)
      removeEventListener('beforeunload', onUnload)
    }
  }, [])
}
