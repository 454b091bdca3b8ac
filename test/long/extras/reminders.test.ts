import { expect } from 'chai'
import { readFile } from 'node:fs/promises'
import { text } from 'node:stream/consumers'
import { listen } from '../../helpers/compute/model-servers.ts'
import { LONG_WORK, Stage } from '../../helpers/processes.ts'
import { until } from '../../helpers/until.ts'

const MINUTE_MS = 60_000

describe('a practice reminder on a real node', function () {
  this.timeout(LONG_WORK.timeoutMs)
  let stage: Stage
  let hook: Awaited<ReturnType<typeof listen>>
  const received: string[] = []

  before(async () => {
    stage = await Stage.open()
    hook = await listen(async (request, response) => response.end(String(received.push(await text(request)))))
  })
  after(() => Promise.all([stage.close(), hook.close()]))

  it('reaches its channel and the events after the node was killed, and stays out of the journal', async () => {
    await stage.did('one', ['init', '--profile', 'test'])
    const first = await stage.runApart('one')
    await stage.did('one', ['glyph', 'add', '--included'])
    await stage.did('one', ['channel', 'add', 'phone', '--webhook', hook.url])
    const due = new Date(Math.ceil(Date.now() / MINUTE_MS + 0.5) * MINUTE_MS)
    const at = due.toLocaleTimeString('en-GB', { timeZone: 'Asia/Kathmandu', timeStyle: 'short' })
    const set = ['practice', 'remind', 'resonance', '--at', at, '--channel', 'phone']
    const { id, next } = await stage.json('one', set, { env: { TZ: 'Asia/Kathmandu' } })
    expect(next).to.equal(due.toISOString())
    first.child.kill('SIGKILL')
    await first.end
    await stage.runApart('one')
    await until(() => received.length > 0, 4 * MINUTE_MS)
    expect(received.join()).to.include('Practice: Resonance')
    const [url, token] = await Promise.all(
      ['api', 'api.token'].map((name) => readFile(stage.path('one', name), 'utf8')),
    )
    const { body } = await fetch(`${url.trim()}/api/v1/events?cursor=0`, {
      headers: { authorization: `Bearer ${token.trim()}` },
    })
    let events = ''
    for await (const chunk of body.pipeThrough(new TextDecoderStream())) if ((events += chunk).includes(next)) break
    expect(events).to.include('"type":"reminder"').and.include(`"id":"${id}"`)
    expect(await stage.did('one', ['journal', 'ls', '--json'])).not.to.include(id)
  })
})
