import { expect } from 'chai'
import { narrowTable } from '../../../../node/base/cli/narrow.ts'
import { list, table } from '../../../../node/base/cli/text.ts'
import { queryHeader, queryLine } from '../../../../node/ops/query/rows.ts'
import { FAKE_CID, FAKE_PEER } from '../../../helpers/api/fake-operations.ts'
import { verbStarter } from '../../../helpers/verb-starter.ts'

const OTHER = `${FAKE_PEER.slice(0, 16)}x${FAKE_PEER.slice(17)}`
const HEADER = ['PEER', 'NAME', 'SINCE', 'LABELS']
const ROWS = [
  [FAKE_PEER, 'alpha', '2026-01-01T00:00:00.000Z', 'rack=1'],
  [OTHER, 'b'.repeat(30), '2026-01-01T00:00:00.000Z', ''],
]
const NARROW = { ids: ['PEER'], drop: ['LABELS', 'SINCE'] }

describe('tables on a narrow terminal', () => {
  it('stay whole where nothing is to be cut, or all fits', () => {
    for (const width of [undefined, 200]) expect(narrowTable(HEADER, ROWS, width, NARROW)).to.equal(table(HEADER, ROWS))
    expect(narrowTable(HEADER, ROWS, undefined, { ...NARROW, isContinued: true })).to.equal(table([], ROWS))
  })

  it('cut ids while they differ, then leave columns out in their order, and say which', () => {
    const lines = narrowTable(HEADER, ROWS, 80, NARROW).split('\n')
    expect(lines.slice(0, 3)).to.deep.equal([
      `PEER               NAME                            SINCE`,
      `${FAKE_PEER.slice(0, 17)}  alpha                           2026-01-01T00:00:00.000Z`,
      `${OTHER.slice(0, 17)}  ${'b'.repeat(30)}  2026-01-01T00:00:00.000Z`,
    ])
    expect(lines[3]).to.equal('(-l shows the whole, with LABELS)')
  })

  it('never pass the width', () => {
    for (const width of [20, 40, 60, 80]) {
      const text = narrowTable(HEADER, ROWS, width, NARROW)
      expect(Math.max(...text.split('\n').map((line) => line.length)), text).to.be.at.most(width)
    }
  })

  it('hold the rows that peers answer with', () => {
    const row = {
      peerId: FAKE_PEER,
      name: 'alpha-1',
      data: { cid: FAKE_CID, name: 'n', copies: [{ status: 'pinned' }] },
    }
    expect(queryHeader('pins', 80)).to.equal(
      `NODE        CID             NAME                STATUS                WHY`,
    )
    expect(queryLine('pins', row, 80)).to.match(new RegExp(`^alpha-1 +${FAKE_CID.slice(0, 14)}  n +pinned +-\n$`))
    expect(queryLine('pins', row)).to.contain(FAKE_CID)
  })

  describe('of the verbs', () => {
    const start = verbStarter()
    it('peers gives the addresses to a terminal and to a pipe', async () => {
      const { run } = await start()
      expect((await run('peers', { terminal: true })).stdout).to.match(/ SEEN +ADDRESS\n/)
      expect((await run('peers')).stdout).to.match(/ SEEN +ADDRESS\n/)
    })

    for (const line of [
      'coherence',
      'status',
      'members',
      'peers',
      'cell',
      'validators',
      'validators motions',
      'epoch ls',
      'epoch show',
      'pin ls',
      'pin status',
      'pin plan',
      'query pins --all',
      'query status --all',
      'repo stat',
    ])
      it(`${line} is at most 80 wide, and whole in a pipe`, async () => {
        const { run } = await start()
        const { stdout } = await run(line, { terminal: true })
        for (const text of stdout.split('\n')) expect(text.length, text).to.be.at.most(80)
        expect((await run(line)).stdout).to.not.contain('(-l shows')
      })
  })

  it('break the values of a list between words', () => {
    const text = list(
      [
        ['a', 'one two three four five'],
        ['long', 'x'],
      ],
      27,
    )
    expect(text).to.equal('a:     one two three four\n       five\nlong:  x\n')
  })
})
