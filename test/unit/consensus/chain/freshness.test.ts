import { expect } from 'chai'
import { maxAgeMs } from '../../../../consensus/chain/freshness.ts'
import { EpochApplication, extensionCodec, hex } from '../../../../consensus/chain/index.ts'
import { sha256 } from '../../../../protocols/shared/sha256.ts'
import { CREATED, TestMesh } from './mesh.ts'
import { OMEGA, SummaryCell } from './summary-cell.ts'

const T = [2 ** 30, 0] as const
const MONTH_MS = 30 * 86_400_000
const nameOf = (bytes: Uint8Array): string => hex(sha256(bytes))

function validator(version: 2 | 4 = 4) {
  const mesh = new TestMesh({ a: 2 }, {}, version)
  mesh.advance()
  const clock = { now: CREATED + 1000 }
  const { state, certificate, ports } = mesh
  const application = new EpochApplication({ state, certificate, ports, now: () => clock.now } as never)
  const reports = mesh.nodes.map((node) => mesh.report(node, T, undefined, 1, OMEGA))
  const summary = (count: number) => mesh.summary('a', mesh.nodes, reports.slice(0, count))
  const named = () => extensionCodec.decode(application.extension()).reports.map(([, digest]) => hex(digest))
  return { mesh, clock, pool: application.reports, summary, named, one: version === 2 ? reports[0]! : summary(2) }
}

describe('the age of what an epoch counts', () => {
  it('names a summary only while it is repeated', () => {
    const { clock, pool, named, one } = validator()
    pool.put(one)
    expect(named()).to.deep.equal([nameOf(one)])
    clock.now += 10_000
    expect(named()).to.deep.equal([])
    pool.put(one)
    expect(named()).to.deep.equal([nameOf(one)])
  })

  for (const [version, what] of [
    [2, 'report'],
    [4, 'summary'],
  ] as const) {
    it(`keeps a ${what} from before a restart for the block, and does not name it again`, () => {
      const { pool, named, one } = validator(version)
      pool.restore(one)
      expect([pool.read(2, [sha256(one)]), named()]).to.deep.equal([[one], []])
    })

    it(`still accepts a block with an old ${what} that the validators have named`, () => {
      const { mesh, one } = validator(version)
      mesh.advance({ holds: () => [one], clock: () => CREATED + MONTH_MS })
      expect(mesh.advance().reports).to.deep.equal([one])
    })
  }

  it('replaces a summary that is no longer repeated with a smaller one, and takes it back when it returns', () => {
    const { clock, pool, named, summary } = validator()
    const [small, large] = [summary(1), summary(2)]
    const namedAfter = (ms: number, bytes: Uint8Array) => {
      clock.now += ms
      pool.put(bytes)
      return named()[0]
    }
    const names = [namedAfter(0, large), namedAfter(1000, small), namedAfter(3000, small), namedAfter(0, large)]
    expect(names).to.deep.equal([large, large, small, large].map(nameOf))
  })

  it('names no summary after a long halt, even if its cell repeats it', () => {
    const { clock, pool, named, one } = validator()
    clock.now += MONTH_MS
    pool.put(one)
    expect(named()).to.deep.equal([])
  })

  it('neither proposes nor signs a summary of a report that is too old', async () => {
    const cell = new SummaryCell(3, 1)
    cell.report(cell.sites[0]!, T)
    await cell.run(100)
    const [proposal] = cell.told
    await cell.run(maxAgeMs(cell.mesh.state.policy))
    cell.told.length = cell.published.length = 0
    cell.report(cell.sites[0]!, T)
    cell.tell(proposal!.from, proposal!.message)
    await cell.run(3000)
    expect([cell.told, cell.published]).to.deep.equal([[proposal], []])
  })
})
