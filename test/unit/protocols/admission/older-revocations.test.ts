import { expect } from 'chai'
import { OlderRevocations } from '../../../../node/mesh/membership/roster/older-revocations.ts'
import { strictKeyFrom } from '../../../../protocols/admission/index.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { until } from '../../../helpers/until.ts'
import { identity } from './fixtures.ts'

const [AWAY, UNKNOWN, BUSY] = ['E_PEER_UNREACHABLE', 'E_QUERY_UNKNOWN', 'E_QUERY_BUSY']

/** Whether a node refuses a light node of a cell whose voters fail to give the list in these ways. */
async function isRefused(...failures: string[]): Promise<boolean> {
  const voters = new Map(await Promise.all(failures.map(async (code) => [(await identity()).id, code] as const)))
  const other = (await identity()).id
  const operators = [
    { cell: 'alpha', members: [...voters.keys()].map(strictKeyFrom) },
    { cell: 'gamma', members: [strictKeyFrom(other)] },
  ]
  const libp2p = {
    getPeers: () => [other, ...voters.keys().filter((id) => voters.get(id) !== AWAY)],
    getConnections: () => [],
  }
  let failed = 0
  const node = {
    chain: { state: { operators } },
    membership: { self: { peerId: 'self', cell: 'beta' }, member() {} },
    network: { libp2p, connect: (id) => Promise.reject(new CodedError(voters.get(id), 'no list')) },
    log: { forComponent: () => ({ debug: () => failed++ }) },
  }
  const kept: any = { gaps: () => [{ cell: 'alpha', newest: 'newest' }] }
  const older = new OlderRevocations(node as any, kept)
  older.start()
  await until(() => failed >= voters.size)
  const verdict = kept.isUncertain({ peerId: 'sensor', cell: 'alpha', role: 'light' })
  await older.stop()
  return verdict
}

describe('a node that lacks the old revocations of a cell', () => {
  it('refuses its light nodes while a voter may still give the list', async () => {
    expect([await isRefused(AWAY, AWAY), await isRefused(UNKNOWN, BUSY)]).to.deep.equal([true, true])
  })

  it('also refuses them if no voter knows the question', async () => {
    expect([await isRefused(UNKNOWN, UNKNOWN), await isRefused(UNKNOWN, UNKNOWN, AWAY)]).to.deep.equal([true, true])
  })
})
