import { expect } from 'chai'
import { HandOver } from '../../../../node/mesh/cell/links/hand-over.ts'
import { checkLinks, checkTolerance } from '../../../../node/mesh/cell/links/index.ts'
import { betterLeader, faultTolerance } from '../../../../node/mesh/cell/links/link-map.ts'
import { LinkSurvey } from '../../../../node/mesh/cell/links/survey.ts'
import { askLinks, serveLinks } from '../../../../protocols/links/index.ts'
import { memberRow } from '../../../helpers/cell/fake-cell.ts'
import { connect, startLibp2p, type TestLibp2p } from '../../../helpers/network/libp2p-pair.ts'

/** Members are letters. `ab` is a link, and `abc` one between a and b that c relays. Only the `asked` ones report. */
function mapOf(asked: string, links: string) {
  const reportOf = (member: string) =>
    links.split(' ').flatMap(([one, other, via]) => {
      return member === one || member === other ? [{ peerId: member === one ? other! : one!, ...(via && { via }) }] : []
    })
  return new Map([...asked].map((member) => [member, reportOf(member)]))
}

const allPairs = (members: string) =>
  [...members]
    .flatMap((one, at) =>
      members
        .split('')
        .slice(at + 1)
        .map((other) => one + other),
    )
    .join(' ')

describe('fault tolerance from links', () => {
  const CASES = [
    ['three voters with all links', 'abc', 'abc', 'ab ac bc', 1],
    ['two that reach only the third', 'abc', 'abc', 'ac bc', 0],
    ['two that the third relays', 'abc', 'abc', 'ac bc abc', 0],
    ['two that a node without a vote relays', 'abc', 'abc', 'ac bc abr', 1],
    ['three of which one is down', 'abc', 'ab', 'ab', 0],
    ['three without links', 'abc', 'a', '', -1],
    ['five with all links', 'abcde', 'abcde', allPairs('abcde'), 2],
    ['five in a ring', 'abcde', 'abcde', 'ab bc cd de ea', 1],
    ['thirteen with all links', 'abcdefghijklm', 'abcdefghijklm', allPairs('abcdefghijklm'), 6],
    ['thirteen of which one is down', 'abcdefghijklm', 'abcdefghijkl', allPairs('abcdefghijkl'), 5],
  ] as const
  for (const [what, voters, asked, links, tolerated] of CASES)
    it(`is ${tolerated} for ${what}`, () =>
      expect(faultTolerance([...voters], mapOf(asked, links))).to.equal(tolerated))
})

describe('doctor on the links of a cell', () => {
  const said = (asked: string, links: string) => checkLinks([...'abc'], mapOf(asked, links), (id) => id.toUpperCase())

  it('has no complaint when all links exist', () => {
    expect(said('abc', 'ab ac bc')).not.to.have.property('remedy')
    expect(checkTolerance([...'abc'], mapOf('abc', 'ab ac bc'))).to.equal(undefined)
  })

  it('names a missing link, also from one of its ends, and lowers the tolerance', () => {
    for (const asked of ['abc', 'ac']) expect(said(asked, 'ac bc').message).to.equal('A and B are not connected')
    expect(checkTolerance([...'abc'], mapOf('abc', 'ac bc'))?.message).to.match(/^3 voters; 0 of them may fail/)
  })

  it('tells a voter that is away and a link that a voter relays from a missing link', () => {
    expect(said('ab', 'ab').message).to.equal('no voter that answers is connected to C')
    expect(said('abc', 'ac bc abc').message).to.equal('A and B are connected only through C')
  })
})

describe('the better leader', () => {
  const better = (voters: string, learners: string, asked: string, links: string) =>
    betterLeader('a', { voters: [...voters], learners: [...learners] }, mapOf(asked, links))

  it('is the voter that reaches the most', () => {
    expect(better('abc', '', 'ac', 'ac bc')).to.equal('c')
    expect(better('abcde', '', 'abc', 'ab ac bc bd cd ce')).to.equal('c')
  })

  it('is nobody when a voter is down, or when each voter lacks another link', () => {
    expect(better('abc', '', 'ab', 'ab')).to.equal(undefined)
    expect(better('abcd', '', 'abd', 'ab bc cd da')).to.equal(undefined)
  })

  it('reaches a learner that the leader does not, but never at the cost of a voter', () => {
    expect(better('ab', 'x', 'ab', 'ab bx')).to.equal('b')
    expect(better('abc', 'xy', 'abc', 'ab ac bx by')).to.equal(undefined)
  })
})

describe('a leader that cannot reach every member', () => {
  /** The leader `a` looks every 2 s and stays leader. @returns the seconds of its hand-overs, and how often it asked */
  async function run(seconds: number, linksAt: (second: number) => string) {
    let [second, surveys] = [0, 0]
    const handOvers: number[] = []
    const handOver = new HandOver({
      cell: {
        members: async () => [...'abc'].map((id) => memberRow(id, id, { isSelf: id === 'a' })),
        transfer: async (leader) => (handOvers.push(second), { leader: leader! }),
      },
      survey: {
        own: () => mapOf('a', linksAt(second)).get('a')!,
        take: async () => (surveys++, mapOf('ac', linksAt(second))),
      },
      isLeader: () => true,
      log: { info() {}, warn() {} },
      now: () => second * 1000,
    })
    for (; second < seconds; second += 2) await handOver.look(new AbortController().signal)
    return { handOvers, surveys }
  }

  it('hands over after 6 s, and ever more rarely if the leadership comes back', async () => {
    expect((await run(200, () => 'ac bc')).handOvers).to.deep.equal([6, 22, 48, 94, 180])
  })

  it('asks nobody while it reaches everybody', async () => {
    expect(await run(60, () => 'ab ac')).to.deep.equal({ handOvers: [], surveys: 0 })
  })

  it('stays when another voter only notices later that a member is down', async () => {
    expect((await run(60, (second) => (second < 5 ? 'ac bc' : 'ac'))).handOvers).to.deep.equal([])
  })
})

describe('the survey of links', () => {
  let nodes: TestLibp2p[] = []
  const { signal } = new AbortController()
  beforeEach(async () => void (nodes = await Promise.all([startLibp2p(), startLibp2p(), startLibp2p()])))
  afterEach(() => Promise.all(nodes.map((node) => node.stop())))

  it('asks each member that is reached, and leaves out one that does not answer', async () => {
    const [asker, current, silent] = nodes as [TestLibp2p, TestLibp2p, TestLibp2p]
    const [a, c, r] = nodes.map(({ peerId }) => peerId.toString()) as [string, string, string]
    await serveLinks(current, { mayAsk: () => true, links: () => [{ peerId: r, via: a }], judge() {} })
    await Promise.all([connect(asker, current), connect(asker, silent)])
    const map = await new LinkSurvey(asker, () => true).take([a, c, r], signal)
    expect(map.get(a)).to.have.deep.members([{ peerId: c }, { peerId: r }])
    expect(map.get(c)).to.deep.equal([{ peerId: r, via: a }])
    expect(map.has(r)).to.equal(false)
  })

  it('tells nothing to a node of another cell', async () => {
    await serveLinks(nodes[1]!, { mayAsk: () => false, links: () => [], judge() {} })
    await connect(nodes[0]!, nodes[1]!)
    expect(await askLinks(nodes[0]!, nodes[1]!.peerId, signal).catch((error) => error)).to.be.instanceOf(Error)
  })
})
