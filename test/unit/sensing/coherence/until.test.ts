import { expect } from 'chai'
import { until } from '../../../../node/sensing/inputs/ingest/transforms.ts'
import { untilAborted } from '../../../../protocols/shared/until-aborted.ts'
import { Watched } from '../../../helpers/content/held-bytes.ts'
import { inFull } from '../../../helpers/in-full.ts'

interface Batch {
  values: number
}

async function* batches(count: number, watched: Watched): AsyncGenerator<Batch> {
  for (let at = 0; at < count; at++) yield watched.add({ values: at })
}

describe('a stream that ends when it is told to', () => {
  for (const stream of [until, untilAborted]) {
    inFull.it(`keeps nothing of what it has yielded, however long it runs (${stream.name})`, async () => {
      const watched = new Watched()
      const running = stream(batches(10_000, watched), new AbortController().signal)
      for (let read = 0; read < 5000; read++) await running.next()
      expect(await watched.held()).to.be.below(10)
      await running.return(undefined)
    })
  }

  it('ends at once when nothing comes any more', async () => {
    const stop = new AbortController()
    async function* silent(): AsyncGenerator<Batch> {
      await new Promise(() => {})
      yield { values: 1 }
    }
    const next = until(silent(), stop.signal).next()
    stop.abort()
    expect((await next).done).to.equal(true)
  })
})
