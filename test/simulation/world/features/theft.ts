/** A thief uses a stolen key before and after it is reported. No departure may cost anybody else their membership. */
import { setTimeout as delay } from 'node:timers/promises'
import { NEW_VOTER, setUpFlags } from '../joining.ts'
import type { Feature, Node } from '../types.ts'
import { dialAddress, explain, isFull, isRunning, type World } from '../world.ts'

export function createFeature(world: World): Feature {
  /** The stolen machines since the last checks, each with the node that the thief has admitted. */
  const thefts = new Map<Node, Node | undefined>()
  const isFree = (node: Node) => isFull(node) && isRunning(node) && !node.isBusy && !node.mayBeOut && !node.replaces
  let departures = 0

  async function misuse(stolen: Node, id: string, role: string): Promise<void> {
    await world.typeOffline(stolen, 'cell recover --yes')
    if (!(await world.start(stolen))) return
    await world.type(stolen, 'share confirm')
    const invited = await world.type(stolen, `invite --role ${role} --timeout 20s`)
    if (!invited.ok) return
    const guest = Object.assign(world.addNode(id, stolen.cell, 'light'), { state: 'retired' as const })
    const { ok, json } = await world.type(
      guest,
      `join ${invited.json.ticket} --at ${dialAddress(stolen)} ${setUpFlags(guest)}`,
    )
    if (ok) thefts.set(stolen, Object.assign(guest, { peerId: json.peerId }))
  }

  async function report(at: Node, stolen: Node): Promise<void> {
    const { json } = await world.type(at, `recover --stolen ${stolen.peerId} --yes`)
    const { offered = [] } = (await world.get(at, 'chain/recovery')) ?? {}
    if (/Revoke/.test(json.done) && offered.some(({ by }) => by.peerId === stolen.peerId))
      world.report('a revoked thief is believed', `${at.id} offers the recovery of ${stolen.id}`)
    await world.start(at)
  }

  /** A node that reaches no signer of the cell cannot tell, and may admit the guest unchecked. */
  async function checkShutOut(stolen: Node, intruder: Node): Promise<void> {
    if (!(await world.start(intruder))) return
    for (const other of world.members()) {
      const { revoked = [], operators = [] } = (await world.get(other, 'validators')) ?? {}
      const signers = operators.find(({ cell }) => cell === stolen.cell.name)?.members ?? []
      if (
        !revoked.some(({ peerId }) => peerId === stolen.peerId) ||
        !signers.some((one) => one.isSelf || one.isConnected)
      )
        continue
      await world.ask(intruder, `peer connect ${dialAddress(other)} --timeout 10s`)
      const { rows } = await world.ask(intruder, `query status --peer ${other.peerId} --timeout 5s`)
      if (rows.some(({ data }) => data)) world.report('a thief is admitted', `${other.id} answers ${intruder.id}`)
    }
    await world.stop(intruder)
  }

  async function checkAcquaintance(node: Node, other: Node): Promise<void> {
    await world.expectWithin(60, 'a member has become a stranger', async () => {
      const said = explain(await world.ask(node, `peer connect ${dialAddress(other)} --timeout 10s`))
      return /E_CERT_|E_MEMBER_LEFT/.test(said) && `${node.id} dials ${other.id}: ${said}`
    })
  }

  return {
    faults: { theft: 2 },
    actions: {
      '{node} is stolen and admits {new} as a {light|full} node, until {node} reports it': {
        lastsMs: 20_000,
        kind: 'theft',
        needs: [NEW_VOTER],
        allows: (stolen, _id, _role, at) =>
          stolen !== at && stolen.cell === at.cell && isFree(stolen) && isFree(at) && !at.isDamaged,
        run: (stolen, id, role, at) =>
          world.occupy([stolen, at], async () => {
            stolen.cell.isRecovered = stolen.cell.hadAccident = true
            thefts.set(stolen, undefined)
            await world.retire(stolen)
            world.noteLoss(stolen)
            await misuse(stolen, id, role)
            await delay(5000)
            await report(at, stolen)
            await world.stop(stolen)
          }),
      },
      'the thief of {retired} leads {node} onto a chain with an operator of its own': {
        kind: 'theft',
        onlyInStories: 'the owner and the other operators must be away meanwhile',
        allows: (stolen) => thefts.get(stolen) && isRunning(stolen),
        async run(stolen, node) {
          const others = world.cells.filter((cell) => cell !== stolen.cell).map(({ name }) => name)
          await world.insist(stolen, ['chain', 'recover', '--without', ...others])
          const terms = `--name den --cell den --weight 1 --member ${thefts.get(stolen)!.peerId}`
          await world.insist(stolen, `validator move operator ${terms}`)
          await world.expectWithin(30, 'the story misses its point', async () => {
            const { operators = [] } = (await world.get(node, 'validators')) ?? {}
            return operators.every(({ cell }) => cell !== 'den') && `${node.id} does not follow the thief`
          })
        },
      },
    },
    async check() {
      for (const [stolen, guest] of thefts)
        if (!world.members().some(({ peerId }) => peerId === stolen.peerId))
          for (const intruder of guest ? [stolen, guest] : [stolen]) await checkShutOut(stolen, intruder)
      thefts.clear()
      const gone = world.nodes.filter((one) => isFull(one) && one.state !== 'member').length
      if (gone === departures) return
      departures = gone
      for (const [at, node] of world.members().entries())
        for (const other of world.members().slice(at + 1)) await checkAcquaintance(node, other)
    },
  }
}
