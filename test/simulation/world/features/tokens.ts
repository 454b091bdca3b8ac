/** Tokens are created, narrowed, used and revoked, and they expire. Nobody who knows of a token's end may admit it. */
import { Period } from '../period.ts'
import type { Feature, Node, Receipt } from '../types.ts'
import { canWrite, isFull, isRunning, type World } from '../world.ts'

const CREATE = '{node} creates a token for a {day|year}'
const LIFETIMES_S = { minute: 60, day: 86_400, year: 365 * 86_400 }

interface Token {
  subject: string
  /** The token, and then its narrowed copy. */
  texts: string[]
  issuer: Node
  period: Period
  receipt: Receipt
  /** The generation of the cell that has recorded it, if that is known. */
  generation?: number
  /** A revocation was typed, or its issuer's removal or a recovery may have ended it. */
  mayHaveEnded?: boolean
  revocation?: Receipt
}

export function createFeature(world: World): Feature {
  const tokens: Token[] = []
  const tokensAt = ({ cell }: Node): Token[] => tokens.filter(({ receipt }) => receipt.cell === cell)
  const findValid = (node: Node) => tokensAt(node).find(({ mayHaveEnded, period }) => !mayHaveEnded && period.isRunning)
  const canIssue = (node: Node): boolean => isFull(node) && isRunning(node)
  const readGeneration = async (node: Node) => (await world.get(node, 'cell'))?.generation
  /** This route needs no quorum, so it also shows whom a node admits while it is cut off. */
  const present = (node: Node, token: string) => world.request(node, '/api/v1/tokens/self', { token })

  async function create(node: Node, lifetime: string): Promise<void> {
    const [subject, seconds] = [world.numbered('app'), LIFETIMES_S[lifetime]]
    const [period, before] = [new Period(world, 1000 * seconds), await readGeneration(node)]
    const command = `token create ${subject} --allow kv.write:${subject}/ --for ${seconds}s --timeout 10s`
    const { ok, json } = await world.type(node, command)
    if (!ok) return
    period.confirm()
    const generation = before === (await readGeneration(node)) ? before : undefined
    const texts = [json.token]
    tokens.push({ subject, texts, issuer: node, period, generation, receipt: await world.acknowledge(node) })
    const narrowed = await world.type(node, `token narrow ${json.token} --only kv.write:${subject}/inner`)
    if (narrowed.ok) texts.push(narrowed.json.token)
  }

  /** A light node asks a full node with a quorum for each request. */
  function knowsOfRevocation(node: Node, { revocation }: Token): boolean {
    if (revocation === undefined || revocation.isVoid || node.cell.isRecovered) return false
    return isFull(node) ? revocation.holders.has(node) && !node.isDamaged : !node.cell.hadAccident
  }

  async function expectRefusal(node: Node, { subject, texts }: Token, check: string): Promise<void> {
    for (const text of texts)
      if ((await present(node, text))?.status === 200) world.report(check, `${node.id} admits ${subject}`)
  }

  async function tryEndedTokens(node: Node): Promise<void> {
    for (const token of tokensAt(node))
      if (token.period.isOver) await expectRefusal(node, token, 'an expired token is admitted')
      else if (knowsOfRevocation(node, token)) await expectRefusal(node, token, 'a revoked token is admitted')
  }

  async function use(node: Node, { subject, texts }: Token): Promise<void> {
    const put = (key: string, text: string) => world.type(node, `kv set ${key} yes --token ${text} --timeout 10s`)
    await put(`${subject}/inner`, texts.at(-1)!)
    for (const [at, text] of texts.entries())
      if ((await put(at === 0 ? 'outer' : `${subject}/outer`, text)).ok)
        world.report('a token allows more than its rights', `${subject} writes at ${node.id}`)
  }

  async function checkToken(node: Node, token: Token, generation: number): Promise<void> {
    const { subject, texts, revocation, period } = token
    if (period.isOver) return expectRefusal(node, token, 'an expired token is admitted')
    if (revocation && world.ledger.owes(revocation)) return expectRefusal(node, token, 'a revoked token is admitted')
    if ((token.generation ?? generation) !== generation)
      return expectRefusal(node, token, 'a token outlives the recovery of its cell')
    for (const text of token.mayHaveEnded ? [] : texts)
      await world.expectWithin(30, 'a valid token is refused', async () => {
        const answer = await present(node, text)
        return period.isRunning && answer?.status !== 200 && `${node.id} refuses ${subject}: ${answer?.text}`
      })
  }

  return {
    work: { tokens: 2 },
    actions: {
      '{node} creates a token for a {minute|day|year|year}': { kind: 'tokens', allows: canIssue, run: create },
      '{node} revokes a token': {
        kind: 'tokens',
        needs: [CREATE],
        weight: 2,
        allows: (node) => canIssue(node) && findValid(node),
        async run(node) {
          const token = Object.assign(findValid(node)!, { mayHaveEnded: true })
          if ((await world.type(node, `token revoke ${token.subject} --timeout 10s`)).ok)
            token.revocation = await world.acknowledge(node)
        },
      },
      'programs use their tokens at {node}': {
        kind: 'tokens',
        needs: [CREATE],
        allows: (node) => canWrite(node) && tokensAt(node).length > 0,
        async run(node) {
          await tryEndedTokens(node)
          const token = findValid(node)
          if (token !== undefined) await use(node, token)
        },
      },
    },
    checkDuringFaults: () => Promise.all(world.members().filter(canWrite).map(tryEndedTokens)),
    async check() {
      for (const token of tokens)
        token.mayHaveEnded ||=
          token.receipt.cell.isRecovered || token.issuer.state !== 'member' || token.issuer.mayBeOut
      for (const node of world.members().filter((one) => canWrite(one) && tokensAt(one).length > 0)) {
        const { generation } = (await world.insist(world.fullNodes(node.cell)[0], 'cell status')).json
        for (const token of tokensAt(node)) await checkToken(node, token, generation)
      }
    },
  }
}
