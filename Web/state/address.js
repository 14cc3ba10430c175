import { useMemo } from '../parts/element.js'

/**
 * Each page has an address behind the #, so that it can be kept, sent and gone back to.
 * @param {string[]} parts
 */
export const pageOf = (...parts) => `#/${parts.map(encodeURIComponent).join('/')}`

/**
 * The events of a VM, a node, a volume or another object.
 * @param {string} name
 */
export const eventsAbout = name => `${pageOf('events')}?object=${encodeURIComponent(name)}`

/** @param {string} page */
export const go = page => { location.hash = page }

/**
 * Another address for what is shown, which "back" does not lead through.
 * @param {string} page
 */
export const replace = page => location.replace(page)

/**
 * Reads something that is not to stay in the address, nor in the browser's history.
 * @param {string} name
 */
export function takeFromAddress(name) {
  const [page, text] = location.hash.split('?')
  const query = new URLSearchParams(text)
  const value = query.get(name)
  query.delete(name)
  if (value) history.replaceState(null, '', withQuery(page, query))
  return value
}

/**
 * What is shown, at another node. The pass lets the session go on there.
 * @param {Door} door
 */
export function hereAt({ url, pass }) {
  const [page, text] = location.hash.split('?')
  const query = new URLSearchParams(text)
  if (pass) query.set('pass', pass)
  return new URL(withQuery(page || '#/', query), url).href
}

/** @param {string} page @param {URLSearchParams} query */
export const withQuery = (page, query) => String(query) ? `${page}?${query}` : page

/** @param {() => void} tell */
function subscribe(tell) {
  addEventListener('hashchange', tell)
  return () => removeEventListener('hashchange', tell)
}

/** @returns {{ parts: string[], query: URLSearchParams }} */
export function useAddress() {
  const hash = React.useSyncExternalStore(subscribe, () => location.hash)
  return useMemo(() => {
    const [path, query] = hash.replace(/^#\/?/, '').split('?')
    return { parts: path.split('/').filter(Boolean).map(decode), query: new URLSearchParams(query) }
  }, [hash])
}

/** @param {string} part */
function decode(part) {
  try {
    return decodeURIComponent(part)
  } catch {
    return part
  }
}

/**
 * A choice that stands in the address, so that what is shown can be kept and sent.
 * @param {string} name
 * @returns {[string, (value: string) => void]}
 */
export function useFilter(name) {
  const { query } = useAddress()
  return [query.get(name) ?? '', value => {
    const next = new URLSearchParams(query)
    if (value) next.set(name, value)
    else next.delete(name)
    replace(withQuery(location.hash.split('?')[0], next))
  }]
}
