import { expect } from 'chai'
import { programOf } from '../../../../node/extras/compute/functions/messages.ts'
import { Pool } from '../../../../node/extras/compute/functions/pool.ts'

const SOURCE = `export default { async fetch({ url }) {
  if (url.endsWith('/ok')) return new Response('ok')
  if (url.endsWith('/later')) await new Promise((go) => setTimeout(go, 1))
  new Array(4e9).reverse()
} }`

describe('a function in a built-in method that QuickJS cannot interrupt', () => {
  const pool = new Pool(Date.now)
  const script = { main: 'main.js', files: { 'main.js': SOURCE } }
  const program = programOf('key', { script, env: {}, secrets: {} })
  after(() => pool.stop())

  /** @returns the failure of the request, or the last thing that its script asked for */
  function run(path: string, isGivenUp = false) {
    const { promise, resolve } = Promise.withResolvers()
    const head = { method: 'GET', url: `http://f/${path}`, headers: [], hasBody: false }
    const started = pool.start('f', program, head, ({ isDone, failure, asks }) => {
      if (isDone) resolve(failure ?? asks.at(-1)?.op)
    })
    if (isGivenUp) started.end()
    return promise
  }

  it('is stopped, also after a timer, and the requests that waited behind it are served elsewhere', async () => {
    const [now, ok, givenUp, later] = await Promise.all([run('now'), run('ok'), run('ok', true), run('later')])
    for (const failure of [now, later]) expect(failure).to.include('processor time in a built-in method')
    expect(ok).to.equal('whole')
    expect(givenUp).to.include('another request could not be interrupted')
    expect(await run('ok')).to.equal('whole')
  })
})

describe('a function that computes for a long time', () => {
  const pool = new Pool(Date.now)
  after(() => pool.stop())

  it('does not hold back the answer to the request before it', async () => {
    const source = `export default { fetch({ url }) { while (url.endsWith('loop')); return new Response('') } }`
    const script = { main: 'main.js', files: { 'main.js': source } }
    const program = programOf('key', { script, env: {}, secrets: {}, cpuMs: 30_000 })
    const run = (path: string) =>
      new Promise((resolve) => {
        const head = { method: 'GET', url: `http://f/${path}`, headers: [], hasBody: false }
        pool.start('f', program, head, ({ isDone }) => isDone && resolve(path))
      })
    await run('first')
    const [quick, loop] = [run('quick'), run('loop')]
    await quick
    // Held back, the two reports would have arrived together.
    expect(await Promise.race([loop, 'still running'])).to.equal('still running')
  })
})
