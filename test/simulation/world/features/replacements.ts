/** Machines are replaced, whether they still run or not. */
import { setTimeout as delay } from 'node:timers/promises'
import { isStandingBy, MAX_MEMBERS, NEW_VOTER, redeem, typeOnAny } from '../joining.ts'
import { typeOrder } from '../orders.ts'
import type { Complaint, Feature, Node, Order } from '../types.ts'
import { isFull, isRunning, type World } from '../world.ts'

/** The steps of a replacement, by the rows of the old member and its successor in `members`, and by what it waits for. */
const STEPS: Record<string, (old: any, successor: any, waiting: string) => unknown> = {
  'before it runs': () => true,
  'once it is a member': (_, successor) => successor,
  'once it has copies': (_, successor) => successor?.copies > 0,
  'while it waits for the hand-over': (_, __, waiting) => waiting.includes('has not handed over yet: '),
  'once it votes': (_, successor) => successor?.counts === 'voter',
  'once the old member is out': (old) => !old,
}
/** Repair and the release of a dropped copy take less time than this. */
const SETTLE_MS = 15_000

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
    if (listed.members.some(({ isSelf, sleeps }) => isSelf && sleeps)) successor.kind = 'sleeper'
    if (listed.members.some(isOld)) return true
    // A recovery ends a replacement without a hand-over.
    if (!old.cell.hadAccident) successor.label = old.label
    await world.retire(old)
    return true
  }

  /** @returns whether the replacement has come to this step */
  async function reaches(old: Node, successor: Node, step: string): Promise<boolean> {
    for (let looks = 0; looks < 200; looks++, await delay(100)) {
      const { members = [] } = (await world.get(old, 'members?stale=true')) ?? {}
      const [own, row] = [old, successor].map((node) => members.find(({ peerId }) => peerId === node.peerId))
      const open = (await findOpen(old))?.find(({ peerId }) => peerId === old.peerId)
      if (STEPS[step](own, row, open?.waiting ?? '')) return true
      if (own === undefined) break
    }
    return false
  }

  /**
   * Before its promotion, the loss of a successor costs no quorum, copy, token or break. So the other features are not told
   * of that loss, and their checks excuse nothing.
   */
  async function disturb(old: Node, successor: Node, fate: string, step: string): Promise<void> {
    const { stepsBegun } = world
    if (step !== 'before it runs') void world.start(successor)
    if (!(await reaches(old, successor, step))) return
    if (step.includes('waits')) {
      await delay(SETTLE_MS)
      const isStillWaiting = world.stepsBegun === stepsBegun && (await reaches(old, successor, step))
      if (isStillWaiting && !(await isStandingBy(world, successor)) && isRunning(old))
        world.report('a successor is promoted before the hand-over', successor.id)
    }
    if (fate === 'crashes') return world.stop(successor, 'SIGKILL')
    if (fate === 'is cancelled') return void (await world.type(old, `member replace ${old.peerId} --cancel`))
    successor.state = 'lost'
    await successor.machine.cutPower()
    world.note(`${successor.id} is lost`, true)
    const isHarmless = await isStandingBy(world, successor)
    if (!isHarmless) old.cell.hadAccident = true
    // Another step may have stored something only there.
    if (!isHarmless || world.stepsBegun > stepsBegun) world.noteLoss(successor)
  }

  async function replace(old: Node, id: string, fate?: string, step?: string): Promise<void> {
    const successor = Object.assign(world.addNode(id, old.cell, old.kind), { replaces: old })
    const command = `member replace ${old.peerId}`
    const isDead = old.state === 'lost'
    old.mayBeOut = true
    await world.occupy([old, successor], async () => {
      const invited = await typeOnAny(world, [old, ...world.fullNodes(old.cell)], isDead ? `${command} --yes` : command)
      if (!(await redeem(world, successor, invited))) return
      if (!isDead && world.fullNodes(old.cell).length > 2) await world.type(old, `${command} --agree`)
      if (fate !== undefined) await disturb(old, successor, fate, step!)
      await world.start(successor)
      await world.within(45, () => concludes(successor))
      await delay(3000)
    })
  }

  const isReplaceable = (old: Node): boolean =>
    isFull(old) && !old.isBusy && !old.mayBeOut && !old.replaces && world.members().length <= MAX_MEMBERS
  const findRetired = ({ names }: Order['action']): Node | undefined =>
    world.nodes.findLast(({ state, peerId }) => state === 'retired' && names?.includes(peerId))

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
      [`{node} is replaced by {new}, which {is lost|is lost|crashes|is cancelled} {${Object.keys(STEPS).join('|')}}`]: {
        lastsMs: 5000,
        kind: 'replace',
        weight: 4,
        allows: (old) => isReplaceable(old) && isRunning(old),
        run: replace,
      },
      '{node} dies and is replaced by {new}': {
        lastsMs: 5000,
        kind: 'replace',
        needs: [NEW_VOTER, NEW_VOTER, NEW_VOTER],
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
        needs: ['{node} is replaced by {new}, and within 500 ms', '1 s pass', '1 s pass'],
        weight: 0.2,
        allows: (old) => isRunning(old) && world.members().some(({ replaces }) => replaces === old),
        run: (old) => world.type(old, `member replace ${old.peerId} --cancel`),
      },
    },
    remedies: {
      'cell rejoin': {
        // The operator has switched the old member off, but still has its disk.
        applies: ({ action, holds }) => holds || findRetired(action),
        follow(order) {
          const old = findRetired(order.action) ?? order.places[0]
          // The removal has dropped its labels.
          Object.assign(old, { state: 'member', mayBeOut: false, isOff: false, label: undefined })
          return typeOrder(world, { ...order, places: [old] })
        },
      },
    },
    /** The manual says to watch the successor until it no longer names the replacement. */
    async review() {
      // A node that still leads after the loss of its successor, with no other machine left, can no longer be replaced.
      for (const { state, replaces: old } of world.nodes)
        if (state === 'lost' && old?.mayBeOut && world.fullNodes(old.cell).every((one) => one === old))
          old.mayBeOut = (await world.get(old, 'cell'))?.role !== 'leader'
      const complaints: Complaint[] = []
      for (const node of world.members()) {
        if (await concludes(node)) continue
        const { peerId } = node.replaces!
        const open = (await findOpen(node))?.find((one) => one.peerId === peerId)
        complaints.push({
          node,
          source: 'replacement',
          text: `${peerId}: ${open?.waiting ?? 'it has not begun'}`,
          actions: [],
        })
      }
      return complaints
    },
  }
}
