/** Machines are replaced, whether they still run or not. */
import { setTimeout as delay } from 'node:timers/promises'
import { MAX_MEMBERS, redeem, typeOnAny } from '../joining.ts'
import type { Complaint, Feature, Node } from '../types.ts'
import { isFull, isRunning, type World } from '../world.ts'

export function createFeature(world: World): Feature {
  const findOpen = async (at: Node) => (await world.get(at, 'replacements'))?.replacements

  /** Retires the old node if the successor says that it is out. @returns whether the replacement is over */
  async function concludes(successor: Node): Promise<boolean> {
    const old = successor.replaces
    if (old === undefined || successor.state !== 'member') return true
    const isOld = ({ peerId }) => peerId === old.peerId
    if ((await findOpen(successor))?.some(isOld) !== false) return false
    const listed = await world.get(successor, 'members')
    if (listed === undefined || (await findOpen(successor))?.some(isOld) !== false) return false
    successor.replaces = undefined
    if (listed.members.some(isOld)) return true
    // A recovery ends a replacement without a hand-over.
    if (!old.cell.hadAccident) successor.label = old.label
    await world.retire(old)
    return true
  }

  async function replace(old: Node, id: string): Promise<void> {
    const successor = Object.assign(world.addNode(id, old.cell, old.kind), { replaces: old })
    const command = `member replace ${old.peerId}`
    const isDead = old.state === 'lost'
    old.mayBeOut = true
    await world.occupy([old, successor], async () => {
      const invited = await typeOnAny(world, [old, ...world.fullNodes(old.cell)], isDead ? `${command} --yes` : command)
      if (!(await redeem(world, successor, invited))) return
      if (!isDead && world.fullNodes(old.cell).length > 2) await world.type(old, `${command} --agree`)
      await world.start(successor)
      await world.within(45, () => concludes(successor))
      await delay(3000)
    })
  }

  const isReplaceable = (old: Node): boolean =>
    isFull(old) && !old.isBusy && !old.mayBeOut && !old.replaces && world.members().length <= MAX_MEMBERS
  const findOld = ({ text }: Complaint): Node =>
    world.nodes.findLast(({ peerId }) => peerId && text.startsWith(peerId))!

  return {
    work: { replace: 6 },
    actions: {
      '{node} is replaced by {new}': {
        lastsMs: 5000,
        kind: 'replace',
        weight: 6,
        allows: (old) => isReplaceable(old) && isRunning(old),
        run: replace,
      },
      '{node} dies and is replaced by {new}': {
        lastsMs: 5000,
        kind: 'replace',
        allows: (old) =>
          isReplaceable(old) &&
          world.fullNodes(old.cell).filter((one) => one !== old && one.kind === 'voter' && !one.mayBeOut && !one.isBusy)
            .length >= (old.kind === 'voter' ? 2 : 1),
        async run(old, id) {
          old.cell.hadAccident = true
          await Promise.all([world.lose(old), replace(old, id)])
        },
      },
      '{node} cancels its replacement': {
        kind: 'replace',
        weight: 0.2,
        allows: (old) => isRunning(old) && world.members().some(({ replaces }) => replaces === old),
        run: (old) => world.type(old, `member replace ${old.peerId} --cancel`),
      },
    },
    remedies: [
      {
        advice: /member replace \S+ --agree/,
        applies: (complaint) => findOld(complaint)?.state === 'member',
        follow: (complaint) => world.type(findOld(complaint), `member replace ${findOld(complaint).peerId} --agree`),
      },
      {
        advice: /kairos member replace/,
        applies: (complaint) => findOld(complaint) && findOld(complaint).state !== 'member',
        follow: (complaint) => world.type(complaint.node, `member replace ${findOld(complaint).peerId} --yes`),
      },
    ],
    /** The manual says to watch the successor until it no longer names the replacement. */
    async review() {
      const complaints: Complaint[] = []
      for (const node of world.members()) {
        if (await concludes(node)) continue
        const { peerId } = node.replaces!
        const open = (await findOpen(node))?.find((one) => one.peerId === peerId)
        complaints.push({ node, source: 'replacement', text: `${peerId}: ${open?.waiting ?? 'it has not begun'}` })
      }
      return complaints
    },
  }
}
