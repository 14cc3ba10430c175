/** Nodes send an empty line every two seconds when they have nothing to say. */
const longestSilence = 5000

/**
 * The values that a node sends one a line, as they come.
 * @param {Response} response
 * @param {() => void} [heard] told at every sign of life
 * @returns {AsyncGenerator<any>}
 * @throws when the node is silent for too long
 */
export async function* lines(response, heard = () => {}) {
  if (!response.body) return
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader()
  let rest = ''
  try {
    for (;;) {
      const { value, done } = await withinSilence(reader.read())
      heard()
      if (done) return
      const parts = (rest + value).split('\n')
      rest = parts.pop() ?? ''
      for (const line of parts) if (line.trim()) yield JSON.parse(line)
    }
  } finally {
    reader.cancel().catch(() => {})
  }
}

/** @template T @param {Promise<T>} answer @returns {Promise<T>} */
function withinSilence(answer) {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error('The node is not responding.')), longestSilence)
    answer.then(resolve, reject).finally(() => clearTimeout(timer))
  })
}
