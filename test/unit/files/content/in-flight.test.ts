import { expect } from 'chai'
import { CID } from 'multiformats/cid'
import { InFlight } from '../../../../node/files/content/fetch/in-flight.ts'
import { collectAll } from '../../../helpers/content/content-node.ts'
import { inFull } from '../../../helpers/in-full.ts'

const cid = CID.parse('bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e')
const MIB = 2 ** 20

/** A store that ends each write when it is told to. */
class SlowStore {
  readonly writes: PromiseWithResolvers<void>[] = []

  async put(put: CID): Promise<CID> {
    const write = Promise.withResolvers<void>()
    this.writes.push(write)
    await write.promise
    return put
  }
}

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

describe('blocks on their way to the store', () => {
  let store: SlowStore
  let blocks: InFlight
  beforeEach(() => {
    store = new SlowStore()
    blocks = new InFlight(store)
  })

  /** One block for each row. */
  async function* rows(count: number): AsyncGenerator<number> {
    for (let row = 0; row < count; row++) {
      await blocks.put(cid, new Uint8Array(1))
      yield row
    }
  }

  it('hold up no further ones, only the rows that they belong to', async () => {
    const seen: number[] = []
    const done = (async () => {
      for await (const row of blocks.rows(rows(3))) seen.push(row)
    })()
    while (store.writes.length < 3) await turn()
    store.writes[1]!.resolve()
    await turn()
    expect(seen).to.deep.equal([])
    store.writes[0]!.resolve()
    while (seen.length < 2) await turn()
    expect(seen).to.deep.equal([0, 1])
    store.writes[2]!.resolve()
    await done
    expect(seen).to.deep.equal([0, 1, 2])
  })

  it('give a row as soon as it is stored, though the next is long in coming', async () => {
    const later = Promise.withResolvers<void>()
    const slow = async function* (): AsyncGenerator<number> {
      yield* rows(1)
      await later.promise
      yield 1
    }
    const reading = blocks.rows(slow())
    const first = reading.next()
    while (store.writes.length < 1) await turn()
    store.writes[0]!.resolve()
    expect(await first).to.deep.equal({ done: false, value: 0 })
    later.resolve()
    expect(await collectAll(reading)).to.deep.equal([1])
  })

  it('are no more than 32 MiB and one', async () => {
    let put = 0
    const all = (async () => {
      for (; put < 40; put++) await blocks.put(cid, new Uint8Array(MIB))
    })()
    await turn()
    expect(store.writes.length, 'the event loop turns between large blocks').to.be.below(3)
    for (let turns = 0; turns < 40; turns++) await turn()
    expect([put, store.writes.length]).to.deep.equal([32, 33])
    while (put < 40) {
      store.writes.forEach(({ resolve }) => resolve())
      await turn()
    }
    await all
  })

  it('have a failure of their source wait for its turn, however many rows wait', async () => {
    const broken = async function* (): AsyncGenerator<number> {
      yield* rows(256)
      throw new Error('no such name')
    }
    const reading = collectAll(blocks.rows(broken())).catch((error: Error) => error.message)
    while (store.writes.length < 256) await turn()
    // By now the source has failed, and nobody has asked it for more.
    for (let turns = 0; turns < 5; turns++) await turn()
    store.writes.forEach(({ resolve }) => resolve())
    expect(await reading).to.equal('no such name')
  })

  it('end with who reads them, though the source waits for its input', async () => {
    const input = Promise.withResolvers<void>()
    const stalled = async function* (): AsyncGenerator<number> {
      yield* rows(1)
      await input.promise
      yield* rows(1)
    }
    const reading = blocks.rows(stalled())
    const first = reading.next()
    while (store.writes.length < 1) await turn()
    store.writes[0]!.resolve()
    expect((await first).value).to.equal(0)
    await reading.return(undefined)
    input.resolve()
    await turn()
    expect(store.writes).to.have.length(1)
  })

  inFull.it('end all with the failure of one', async () => {
    const reading = collectAll(blocks.rows(rows(300)))
    while (store.writes.length < 2) await turn()
    store.writes[1]!.reject(new Error('full'))
    store.writes[0]!.resolve()
    let thrown: string | undefined
    const done = reading.catch((error: Error) => void (thrown = error.message))
    for (let turns = 0; turns < 5; turns++) await turn()
    // The others are on their way yet.
    expect([thrown, store.writes.length > 2]).to.deep.equal([undefined, true])
    store.writes.forEach(({ resolve }) => resolve())
    await done
    expect(thrown).to.equal('full')
  })
})
