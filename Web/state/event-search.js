import { useEffect, useRef, useState } from '../parts/element.js'
import { call, reasonOf, route } from './calls.js'
import { searchOf } from './log-filter.js'
import { withNewest } from './log-pages.js'
import { pause } from './pause.js'
import { current, until } from './store.js'

const pageSize = 200
/** A search can read the whole archive, so a burst of events repeats it only at this interval. */
const refreshInterval = 1500
const retryInterval = 5000

/**
 * Returns a function that reads one page of the matching events.
 * @param {import('./log-filter.js').LogFilter} filter
 * @returns {(page: { before?: number, limit: number }) => Promise<ClusterEvent[]>}
 */
export const eventSearch = filter => page =>
  call('POST', route('cluster', 'events', 'search'), { ...searchOf(filter), severity: filter.severity || undefined, ...page })

/**
 * The events that match a filter. The search is repeated when the cluster records an event.
 * @param {import('./log-filter.js').LogFilter} filter
 * @returns {Partial<import('./log-pages.js').EventPages> & { problem?: string, loadOlder: () => void }}
 */
export function useEvents(filter) {
  const key = JSON.stringify(filter)
  const [state, setState] = useState(/** @type {{ key: string, pages?: import('./log-pages.js').EventPages, problem?: string }} */ ({ key }))
  const loading = useRef('')
  useEffect(() => {
    let isWanted = true
    /** @param {(pages: typeof state.pages) => Partial<typeof state>} change */
    const update = change => { if (isWanted) setState(last => ({ key, ...change(last.key === key ? last.pages : undefined) })) }
    const follow = async () => {
      while (isWanted) {
        const newest = current().cluster.events[0]?.id
        try {
          const page = await eventSearch(filter)({ limit: pageSize })
          update(pages => ({ pages: withNewest(pages, page, pageSize) }))
          await Promise.all([pause(refreshInterval), until(({ cluster }) => !isWanted || cluster.events[0]?.id !== newest)])
        } catch (error) {
          update(pages => ({ pages, problem: reasonOf(error) }))
          await pause(retryInterval)
        }
      }
    }
    follow()
    return () => { isWanted = false }
  }, [key])

  const { pages, problem } = state.key === key ? state : { pages: undefined, problem: undefined }
  const loadOlder = async () => {
    const before = pages?.events[pages.events.length - 1]?.id
    const request = `${key} ${before}`
    if (!pages || pages.isComplete || loading.current === request) return
    loading.current = request
    try {
      const page = await eventSearch(filter)({ before, limit: pageSize })
      setState(last => last.key === key && last.pages && last.pages.events[last.pages.events.length - 1]?.id === before
        ? { key, pages: { events: [...last.pages.events, ...page], isComplete: page.length < pageSize } } : last)
    } catch (error) {
      setState(last => last.key === key ? { ...last, problem: reasonOf(error) } : last)
    }
    loading.current = ''
  }
  return { ...pages, problem, loadOlder }
}
