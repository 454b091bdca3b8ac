import { expect } from 'chai'
import { Draft } from '../../../../../consensus/cell-state/draft.ts'
import { initialState, nextGeneration, stateOf, type Tree } from '../../../../../consensus/cell-state/index.ts'
import { agentGranted, agentMove } from '../../../../../node/extras/compute/agents/commands.ts'
import { noteGrantIndexes, suspensionOf } from '../../../../../node/extras/compute/agents/grantors.ts'
import { agentRecords } from '../../../../../node/extras/compute/agents/records.ts'
import { restoredState } from '../../../../../node/ops/backup/state.ts'
import { backupOf } from '../../../../helpers/cell/backup-of.ts'
import { tokenIssue, tokenRenew, tokenStolen } from '../../../../../node/extras/state/tokens/commands.ts'
import { keyHash, withdrawalOf } from '../../../../../node/extras/state/tokens/token-status.ts'
import { mintToken } from '../../../../../node/extras/state/tokens/token.ts'
import { Verifier } from '../../../../../node/extras/state/tokens/verifier.ts'
import { ALPHA_1 as HONEST, ALPHA_2 as STOLEN } from '../../../../helpers/cell/fake-cell.ts'

const ID = '0123456789abcdef'
const NAME = `deploy/${ID}`
const LIFETIME_MS = 10_000

// test/long/extras/agents-rights.test.ts does the same with real nodes and agents.
describe('the rights that a token has passed on to an agent', () => {
  let tree: Tree
  let now: number

  function apply(command, fields: object, index = 1): void {
    const draft = new Draft(tree, index, now)
    draft.room = 2
    expect(command.apply(draft, fields)).to.include({ ok: true })
    tree = draft.tree
  }

  /** Issues or renews the token, and uses it at a member that has yet to catch up. @returns why its grants have ended */
  async function grant(command, by: string): Promise<() => string | undefined> {
    const expires = now + LIFETIME_MS
    const { token, key } = mintToken({
      id: ID,
      subject: 'deploy',
      rights: [{ action: 'pin.read', prefix: '' }],
      expires,
    })
    const member = { tree, read: async () => void (member.tree = tree) }
    const terms = { rights: ['pin.read'], lifetimeMs: LIFETIME_MS, renewUntil: 10 * LIFETIME_MS }
    apply(command, { name: NAME, key: [keyHash(key), expires, by], ...terms })
    const { tokenName, tokenSigner } = await new Verifier(
      Object.assign(member, { requireCurrent: () => undefined }),
      () => now,
      () => undefined,
    ).authenticate(token)
    return () => withdrawalOf(tree, tokenName, tokenSigner)
  }

  beforeEach(() => {
    tree = initialState().tree
    now = 1000
  })

  it('end with a restore', async () => {
    const withdrawal = await grant(tokenIssue, HONEST)
    expect(withdrawal()).to.equal(undefined)
    const id = new Uint8Array(16)
    const restored = stateOf(await restoredState(backupOf(tree), { kind: 'same', peerId: HONEST }, true))
    tree = nextGeneration(restored, { by: HONEST, cause: 'restore', time: now, id, incarnation: id }).tree
    expect(withdrawal()).to.include('void')
  })

  it('stay ended for an agent of an earlier release that moves after its subject has got a new token', async () => {
    const settings = JSON.stringify({ methods: [], grantedBy: 'token:deploy' })
    const record = { code: 'c', settings, owner: 'a', generation: 5, born: 5, time: now }
    apply({ apply: (draft) => agentRecords.set(draft, 'jury.0', record) }, {})
    await noteGrantIndexes({ tree, submit: async (request) => apply(agentGranted, request) })
    apply(agentMove, { moves: [['jury.0', null, 'b']] }, 9)
    const tokens = {
      tokensAt: (_subject, index) => ['deploy/old', ...(index > 7 ? ['deploy/new'] : [])],
      withdrawalOf: (name) => (name === 'deploy/old' ? 'the token was revoked' : undefined),
    }
    expect(suspensionOf(tree, tokens, 'jury.0', agentRecords.get(tree, 'jury.0'))).to.include('revoked')
  })

  it('end when the issuer is stolen, whoever has renewed the token', async () => {
    const withdrawals = [await grant(tokenIssue, STOLEN), await grant(tokenRenew, HONEST)]
    apply(tokenStolen, { peerId: STOLEN })
    for (const withdrawal of withdrawals) expect(withdrawal()).to.include('was removed')
  })

  it('end for good when the member that renewed the token is stolen, and those of other copies stay', async () => {
    const [honest, tainted] = [await grant(tokenIssue, HONEST), await grant(tokenRenew, STOLEN)]
    apply(tokenStolen, { peerId: STOLEN })
    expect(tainted()).to.include('was removed')
    expect(honest()).to.equal(undefined)
    now += LIFETIME_MS
    await grant(tokenRenew, HONEST)
    expect(tainted(), 'the cell has forgotten the expired renewal').to.include('was removed')
  })
})
