import { setting } from '../frame/settings.js'
import { useState } from './element.js'

/**
 * Named switches that this browser remembers, such as the open groups of the tree. A switch that the user has not set is undefined.
 * @param {string} key
 * @returns {[Record<string, boolean | undefined>, (name: string, isOn: boolean) => void]}
 */
export function useStoredFlags(key) {
  const [flags, setFlags] = useState(() => Object.fromEntries([...new URLSearchParams(setting(key) ?? '')].map(([name, value]) => [name, value === 'true'])))
  return [flags, (name, isOn) => {
    const next = { ...flags, [name]: isOn }
    setting(key, String(new URLSearchParams(Object.entries(next).map(([name, value]) => [name, String(value)]))))
    setFlags(next)
  }]
}
