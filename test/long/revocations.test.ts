import { expect } from 'chai'
import { MAX_REVOKED } from '../../consensus/chain/limits.ts'
import { membership } from '../../node/mesh/membership/feature.ts'
import { create } from '../../node/mesh/membership/handlers.ts'
import { CodedError } from '../../protocols/shared/errors.ts'
import { Operators } from '../helpers/chain/operators.ts'
import { eventually } from '../helpers/processes.ts'
import { identity } from '../unit/protocols/admission/fixtures.ts'

const SILENT = { KAIROS_SIGNAL_SOURCE: 'none' }

describe('a cell that revokes more nodes than the chain lists', () => {
  const { service } = membership
  /** The contexts of the running nodes, because no route revokes thousands of keys that never joined. */
  const nodes = {}
  let mesh: Operators
  let isWithheld = true
  before(async () => {
    membership.service = async () => ({
      create(node) {
        const feature = create((nodes[node.membership.self.name] = node))
        const { revocations } = feature.answers
        feature.answers.revocations = async function* (...args) {
          if (isWithheld) throw new CodedError('E_QUERY_BUSY', 'not now')
          yield* revocations(...args)
        }
        return feature
      },
    })
    mesh = await Operators.open()
  })
  after(() => {
    membership.service = service
    return mesh.close()
  })

  async function revokeOthers(count: number): Promise<void> {
    const by = nodes.alpha.membership.self.peerId
    const revoke = async () =>
      nodes.alpha.cellState.submit({ type: 'certificate-revoke', peerId: (await identity()).id, by, reason: 'old' })
    for (let done = 0; done < count; done += 100) await Promise.all(Array.from({ length: 100 }, revoke))
  }

  it('has the oldest refused by a node that was away, and by a new one', async function () {
    this.timeout(600_000)
    await mesh.found(['alpha', 'beta'], 200)
    await mesh.run('alpha', SILENT)
    await mesh.join('lost', 'alpha', 'light')
    await revokeOthers(300)
    const { peerId } = await mesh.stage.json('alpha', ['peer', 'rm', 'lost', '--lost'])
    await revokeOthers(MAX_REVOKED)
    await mesh.run('beta', SILENT)
    await eventually('beta lacks revocations', () => nodes.beta.membership.revocations.gaps().length > 0, 400_000)
    const outcomes = []
    for (const type of ['admitted', 'refused'])
      nodes.beta.membership.addEventListener(type, ({ detail }) => outcomes.push(detail.code ?? detail.member.name))
    await mesh.run('lost', SILENT)
    await eventually('beta answers the revoked node', () => outcomes.length > 0)
    expect(outcomes[0]).to.equal('E_ADMISSION_UNAVAILABLE')
    await mesh.end('lost')
    isWithheld = false
    const knows = (name) =>
      eventually(
        `${name} has the whole list`,
        () => nodes[name].membership.revocations.countOf('alpha') === 4401,
        400_000,
      )
    await knows('beta')
    expect((await mesh.validators('beta')).revoked.map((row) => row.peerId)).not.to.include(peerId)

    await mesh.end('alpha')
    await mesh.join('new', 'beta', 'light')
    await mesh.run('new', SILENT)
    await knows('new')
    await mesh.end('beta')
    await mesh.run('beta', SILENT)
    const refusals = []
    nodes.beta.membership.addEventListener('refused', ({ detail }) => refusals.push(detail.code))
    await mesh.run('lost', SILENT)
    await eventually('beta refuses the revoked node', () => refusals.includes('E_CERT_REVOKED'))
    expect((await mesh.stage.kairos('beta', ['doctor', '--all'])).stdout).not.to.include('revoked long ago')
  })
})
