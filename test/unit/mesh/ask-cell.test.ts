import { expect } from 'chai'
import { askCell, type AskRules } from '../../../node/mesh/membership/ask-cell.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'

describe('asking a cell', () => {
  const rules: AskRules = { final: /^E_PIN_/, nodes: () => ['a', 'b', 'c'] as never }
  let node: never
  let operators: { cell: string }[]
  beforeEach(() => {
    operators = [{ cell: 'alpha' }]
    node = {
      network: { libp2p: { getConnections: () => [{}] } },
      membership: { self: { cell: 'home' }, member: () => undefined },
      chain: { isCurrent: true, state: { operators, motions: [] } },
    } as never
  })

  /** @returns the nodes that were asked, and then the answer or the code of the error */
  async function outcome(codes: Record<string, string>, sentTo = ''): Promise<string> {
    const asked: string[] = []
    const end = await askCell(node, rules, { cell: 'alpha' }, async (peer, sending) => {
      asked.push(`${peer}`)
      if (sentTo.includes(`${peer}`)) sending()
      if (codes[`${peer}`]) throw new CodedError(codes[`${peer}`], 'failed')
      return 'answer'
    }).catch(({ code }) => code)
    return [...asked, end].join(' ')
  }

  it('tries the next full node, and begins there the next time', async () => {
    expect(await outcome({ a: 'E_PEER_UNREACHABLE' })).to.equal('a b answer')
    expect(await outcome({})).to.equal('b answer')
  })

  it('stops at a refusal that every node would give', async () => {
    expect(await outcome({ a: 'E_PIN_UNKNOWN' })).to.equal('a E_PIN_UNKNOWN')
  })

  it('reports the refusal of one node rather than the absence of the others', async () => {
    const away = 'E_PEER_UNREACHABLE'
    expect(await outcome({ a: away, b: 'E_NO_QUORUM', c: away })).to.equal('a b c E_NO_QUORUM')
    expect(await outcome({ a: away, b: away, c: away })).to.equal(`a b c ${away}`)
  })

  it('says so if the cell is no longer on the chain', async () => {
    operators.pop()
    const failure = await askCell(node, { nodes: () => [] }, { cell: 'alpha' }, async () => '').catch(String)
    expect(failure).to.include('alpha has left the mesh')
  })

  it('never repeats a write that was sent, and asks that node last from then on', async () => {
    expect(await outcome({ a: 'E_TIMEOUT' }, 'abc')).to.equal('a E_TIMEOUT')
    expect(await outcome({ b: 'E_NO_QUORUM' }, 'abc')).to.equal('b E_NO_QUORUM')
  })

  it('takes a write that could not be sent to the next node', async () => {
    expect(await outcome({ a: 'E_PEER_UNREACHABLE' }, 'bc')).to.equal('a b answer')
  })
})
