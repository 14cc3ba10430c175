import { Ending, call, follow } from './calls.js'
import { emptyCluster, fold } from './cluster.js'
import { pause } from './pause.js'
import { renewSession } from './session.js'
import { change, current, until } from './store.js'

/** Figures change in place, at most twice a second. */
const pace = 500
const pauseBeforeRetry = 3000
const patience = 60_000
/** The seconds for which the page can be without a stream before it reports its data as old. */
const secondsWithoutStream = 6
/** A frozen node accepts a connection, but never responds. */
const responseTimeout = 15_000
/** Passes are good for an hour. */
const pauseBetweenPasses = 20 * 60_000

/** Keeps the browser's copy of the cluster up to date for as long as somebody looks at the page. */
export async function keepConnected() {
  setInterval(watchSilence, 1000)
  for (;;) {
    await until(state => state.session?.cluster && !state.session.lacksSecondFactor)
    await untilSeen()
    unseen = new AbortController()
    try {
      await followChanges(unseen.signal).catch(reason => { if (!(reason instanceof Ending)) throw reason })
      // The node ended the stream in order, as it does when the user has another role or is signed out: it can be asked again at once.
      await renewSession()
      await pause(pace)
    } catch {
      if (unseen.signal.aborted) continue
      lose()
      await untilRetry()
    }
  }
}

// A browser opens six connections to one host, and the stream takes one: a page that nobody has looked at for a minute gives it back.
let unseen = new AbortController()
let hiddenTimer = 0
document.addEventListener('visibilitychange', () => {
  clearTimeout(hiddenTimer)
  if (document.hidden) hiddenTimer = setTimeout(() => unseen.abort(), patience)
})

const untilSeen = () => new Promise(resolve => {
  if (!document.hidden) resolve(undefined)
  else document.addEventListener('visibilitychange', resolve, { once: true })
})

let heardAt = Date.now()
let silentSeconds = 0

/**
 * Reports old data while a new stream is awaited, for example after the tab was hidden. An open stream detects silence itself.
 * This counts ticks instead of reading the clock, because a page that was blocked could not hear anything.
 */
function watchSilence() {
  const { cluster, connection, session, hasSessionEnded } = current()
  const expectsData = connection.isLive && session?.cluster && !session.lacksSecondFactor && !hasSessionEnded && !document.hidden
  silentSeconds = expectsData ? silentSeconds + 1 : 0
  if (silentSeconds > (cluster.status ? secondsWithoutStream : responseTimeout / 1000)) lose()
}

/** @param {AbortSignal} signal */
async function followChanges(signal) {
  /** @type {Cluster | undefined} */
  let cluster
  let drawnAt = 0
  let drawTimer = 0
  const passes = setInterval(learnDoors, pauseBetweenPasses)
  const draw = () => {
    drawTimer = 0
    drawnAt = Date.now()
    change({ cluster })
  }
  const request = new AbortController()
  signal.addEventListener('abort', () => request.abort())
  // The request also waits while the user signs in again.
  const timeout = setInterval(() => { if (!current().hasSessionEnded) request.abort() }, responseTimeout)
  const heard = () => {
    clearInterval(timeout)
    // A keep-alive confirms only the data that this stream has delivered.
    if (cluster) [heardAt, silentSeconds] = [Date.now(), 0]
  }
  try {
    for await (const changes of follow('/v1/changes', request.signal, heard)) {
      const isFirst = !cluster
      cluster = fold(cluster ?? emptyCluster, changes)
      heard()
      if (isFirst) {
        change({ cluster, connection: { ...current().connection, isLive: true, answering: [], retryAt: undefined } })
        learnDoors()
      } else if (!drawTimer) {
        drawTimer = setTimeout(draw, Math.max(0, drawnAt + pace - Date.now()))
      }
    }
  } finally {
    clearTimeout(drawTimer)
    clearInterval(passes)
    clearInterval(timeout)
  }
}

/** The consoles of the other nodes, and passes for them, to be kept for when this one goes. */
async function learnDoors() {
  const ask = (/** @type {string} */ path) => call('GET', path).catch(() => [])
  const [doors, passes] = await Promise.all([ask('/v1/cluster/doors'), ask('/v1/session/passes')])
  const passAt = new Map(passes.map((/** @type {{ node: string, pass: string }} */ { node, pass }) => [node, pass]))
  // The page can be open under any address of this node, so only the name identifies it.
  const others = doors.filter((/** @type {Door} */ door) => door.node !== current().session?.node)
  const withPass = others.map((/** @type {Door} */ door) => ({ ...door, pass: passAt.get(door.node) }))
  change({ connection: { ...current().connection, doors: withPass } })
}

function lose() {
  change({ connection: { ...current().connection, isLive: false, heardAt, retryAt: Date.now() + pauseBeforeRetry } })
  for (const door of current().connection.doors) knock(door)
}

/**
 * Whether another node's console answers. Its words are not for this page, so only that is learnt.
 * @param {Door} door
 */
async function knock(door) {
  const late = new AbortController()
  setTimeout(() => late.abort(), pauseBeforeRetry)
  const answer = await fetch(new URL('/v1/session', door.url), { mode: 'no-cors', signal: late.signal }).catch(() => undefined)
  if (!answer) return
  const { connection } = current()
  if (connection.isLive || connection.answering.includes(door.node)) return
  change({ connection: { ...connection, answering: [...connection.answering, door.node].sort() } })
}

/** @type {() => void} */
let endPause = () => {}

const untilRetry = () => new Promise(resolve => {
  endPause = () => resolve(undefined)
  setTimeout(endPause, pauseBeforeRetry)
})

export const retryNow = () => endPause()
