import { h } from './element.js'

/**
 * The tabs of a page. They are links, because each tab has its own address.
 * @param {{ label: string, tabs: { title: string, to: string, isCurrent: boolean }[] }} props
 */
export const Tabs = ({ label, tabs }) => h('nav.tabs', { 'aria-label': label },
  tabs.map(({ title, to, isCurrent }) => h('a', { key: to, href: to, 'aria-current': isCurrent ? 'page' : undefined }, title)))
