import { expect } from 'chai'
// oxlint-disable-next-line import/no-unassigned-import -- it registers the features
import '../../../node/features.ts'
import { askMesh } from '../../../node/ops/query/ask.ts'
import { createQueryHandler } from '../../../protocols/query/index.ts'
import { codeThrown, collectAll } from '../../helpers/content/content-node.ts'
import { connect, startLibp2p, until, type TestLibp2p } from '../../helpers/network/libp2p-pair.ts'

describe('a query to all members', () => {
  let ends: TestLibp2p[]
  /** The questions that each member has got, as `NAME TOPIC`, and those that it is still answering. */
  let [asked, open]: string[][] = []
  let roster: PromiseWithResolvers<void>
  const MEMBERS = [
    { name: 'own', role: 'light', cell: 'here' },
    { name: 'other', role: 'full', cell: 'there' },
  ]

  beforeEach(async () => {
    ;[asked, open, roster] = [[], [], Promise.withResolvers()]
    ends = await Promise.all([startLibp2p(), ...MEMBERS.map(() => startLibp2p())])
    for (const [at, { name }] of MEMBERS.entries()) {
      const libp2p = ends[at + 1]!
      async function* serve(what: string, { endless }: { endless?: unknown }, signal: AbortSignal) {
        asked.push(`${name} ${what}`)
        if (what === 'peers') return await roster.promise
        open.push(name)
        signal.addEventListener('abort', () => open.splice(open.indexOf(name), 1))
        yield name
        if (endless === true) await new Promise(() => undefined)
      }
      const log = libp2p.logger.forComponent('query')
      await createQueryHandler({ libp2p, topics: ['status', 'peers', 'kv'], serve, log }).start()
      await connect(ends[0]!, libp2p)
    }
  })
  afterEach(() => Promise.all(ends.map((end) => end.stop())))

  function ask(what: string, target: object = {}, params: object = {}): Promise<{ data?: unknown }[]> {
    const known = MEMBERS.map((one, at) => ({ ...one, peerId: `${ends[at + 1]!.peerId}`, connected: true }))
    const node = {
      network: { libp2p: ends[0], peers: async ({ cell }) => known.filter((one) => one.cell === (cell ?? one.cell)) },
      membership: { self: { peerId: `${ends[0]!.peerId}`, name: 'self', role: 'light', cell: 'here' } },
      pool: { summaries: { fresh: () => [] } },
    }
    const operations = { answersOf: () => ['self'] }
    const { signal } = new AbortController()
    const question = { what, target: { all: true, ...target }, params, signal, ofRoster: true }
    return collectAll(askMesh(operations as never, node as never, question as never))
  }

  it('asks the connected members while a roster is on its way, and each of them once', async () => {
    const rows = ask('status')
    await until(() => asked.length === 3)
    roster.resolve()
    expect((await rows).map(({ data }) => data)).to.have.members(['self', 'own', 'other'])
    expect(asked).to.have.members(['own status', 'other status', 'other peers'])
  })

  it('tells nothing to members that are not chosen, or whose cell may not hear the question', async () => {
    roster.resolve()
    await ask('kv')
    await ask('status', { roles: ['full'] })
    expect(asked).to.deep.equal(['own kv', 'other status'])
  })

  it('cancels its questions when it fails', async () => {
    const failed = codeThrown(() => ask('status', { peers: ['own', 'nobody'] }, { endless: true }))
    await until(() => open.length === 1)
    roster.resolve()
    expect(await failed).to.equal('E_PEER_ID_INVALID')
    await until(() => open.length === 0)
  })
})
