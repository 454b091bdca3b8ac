/** Nodes join, leave, are removed and are renamed. A revoked key must stay out. */
import { setTimeout as delay } from 'node:timers/promises'
import {
  addMember,
  hasHeir,
  invitation,
  MAX_MEMBERS,
  NEW_OPERATOR,
  NEW_VOTER,
  redeem,
  setUpFlags,
  typeOnAny,
} from '../joining.ts'
import type { Cell, Complaint, Feature, Node, Receipt } from '../types.ts'
import { dialAddress, isFull, isRunning, type World } from '../world.ts'

const MAX_FULL_NODES = 4

export function createFeature(world: World): Feature {
  const revoked = new Map<Node, Receipt>()
  const renamed = new Map<Node, Receipt>()
  const isFree = (node: Node): boolean => !node.isBusy && !node.mayBeOut && node.replaces === undefined
  const canManage = (at: Node, node = at): boolean => isFull(at) && isRunning(at) && at.cell === node.cell
  const canRemove = (at: Node, node: Node): boolean => at !== node && canManage(at, node) && isFree(at) && isFree(node)
  const fellows = (node: Node): Node[] => world.fullNodes(node.cell).filter((one) => one !== node)
  const hasRoom = (cell: Cell, kind: string): boolean =>
    world.members().length < MAX_MEMBERS && (!isFull({ kind }) || world.fullNodes(cell).length < MAX_FULL_NODES)

  async function awaitSeat(node: Node): Promise<void> {
    const isSeated = ({ isSelf, status, sleeps }) => isSelf && (sleeps || status === 'voter')
    if (isFull(node)) await world.within(20, async () => (await world.get(node, 'members'))?.members.some(isSeated))
    await delay(3000)
  }

  function remove(at: Node, node: Node, command: string): Promise<void> {
    node.mayBeOut = true
    // A removal hands nothing over.
    world.noteLoss(node)
    return world.occupy([at, node], async () => {
      const { ok } = await world.type(at, command)
      if (ok) revoked.set(node, await world.acknowledge(at))
      if (ok || !isFull(node)) await world.retire(node)
      world.noteLoss(node)
      await world.start(at)
    })
  }

  /** Follows the advice to join again. In an empty directory, the machine gets a new key. */
  async function joinAgain({ node }: Complaint, isEmptied: boolean) {
    if (node.mayBeOut) return world.retire(node)
    const invited = await typeOnAny(world, fellows(node), invitation(node.kind))
    if (!invited?.ok) return undefined
    await world.stop(node)
    if (!isEmptied) return world.type(node, `join ${invited.json.ticket} ${setUpFlags(node)}`)
    await world.lose(node)
    await redeem(world, world.addNode(world.numbered('new'), node.cell, node.kind), invited)
  }

  /** Somebody switches a removed machine on, and it dials everyone who knows of its removal. */
  async function checkRevoked(node: Node, receipt: Receipt): Promise<void> {
    const isInUse = world.members().some(({ peerId }) => peerId === node.peerId)
    if (isInUse || !world.ledger.owes(receipt) || !(await world.start(node))) return
    for (const other of world.members()) {
      const isListed = (await world.get(other, 'validators'))?.revoked.some(({ peerId }) => peerId === node.peerId)
      if (!isListed && !(isFull(other) && other.cell === node.cell)) continue
      await world.ask(node, `peer connect ${dialAddress(other)} --timeout 10s`)
      const { rows } = await world.ask(node, `query status --peer ${other.peerId} --timeout 5s`)
      if (rows.some(({ data }) => data)) world.report('a revoked key is admitted', `${other.id} answers ${node.id}`)
    }
    await world.stop(node)
  }

  async function findRosterFault(cell: Cell): Promise<string | undefined> {
    const leaders = new Set()
    for (const at of world.fullNodes(cell)) {
      const { members = [] } = (await world.get(at, 'members')) ?? {}
      leaders.add(members.find(({ isLeader }) => isLeader)?.name)
      const operator = (await world.get(at, 'validators'))?.operators.find((one) => one.cell === cell.name)
      for (const node of world.fullNodes(cell)) {
        const row = members.find(({ peerId }) => peerId === node.peerId)
        if (row === undefined) return `${at.id} does not list ${node.id}`
        if (renamed.has(node) && world.ledger.owes(renamed.get(node)!) && row.name !== node.names[0])
          return `${at.id} calls ${node.names[0]} ${row.name}`
        if (node.label && world.ledger.owes(node.label.receipt) && row.labels.rack !== node.label.rack)
          return `at ${at.id}, ${node.id} lacks its label`
        // A recovery makes a sleeper a voter, and a command may take effect without an answer.
        node.kind = row.sleeps ? 'sleeper' : 'voter'
        const signs = operator?.members.some(({ peerId }) => peerId === node.peerId)
        if (signs !== (node.kind === 'voter'))
          return `at ${at.id}, the ${node.kind} ${node.id} ${signs ? 'signs' : 'does not sign'}`
      }
    }
    return leaders.size > 1 ? `${cell.name} has the leaders ${[...leaders].join(' and ')}` : undefined
  }

  return {
    work: { members: 4 },
    actions: {
      '{new} joins {node} as a {voter|sleeper|light|witness|relay}': {
        lastsMs: 1200,
        kind: 'members',
        weight: 2,
        allows: (_, by, kind) => canManage(by) && hasRoom(by.cell, kind),
        async run(id, by, kind) {
          const node = await addMember(world, id, by, kind)
          if (node !== undefined) await world.occupy([node], () => awaitSeat(node))
          else if (world.stepsBegun === 1) world.report('a node cannot join a healthy mesh', id)
        },
      },
      '{node} removes {node}': {
        lastsMs: 1500,
        kind: 'members',
        needs: [NEW_VOTER],
        weight: 3,
        allows: canRemove,
        run: (at, node) => remove(at, node, `member rm ${node.peerId} --lost`),
      },
      '{node} reports {node} as stolen': {
        lastsMs: 5000,
        kind: 'members',
        needs: [NEW_VOTER],
        weight: 2,
        allows: (at, node) => canRemove(at, node) && isFull(node),
        run(at, node) {
          at.cell.isRecovered = at.cell.hadAccident = true
          return remove(at, node, `recover --stolen ${node.peerId} --yes`)
        },
      },
      '{node} tries to remove {node} of another operator': {
        kind: 'members',
        needs: [NEW_OPERATOR],
        allows: (at, node) => canManage(at) && at.cell !== node.cell && isFull(node) && !node.isBusy,
        run: (at, node) => world.type(at, `member rm ${node.peerId}`),
      },
      '{node} leaves': {
        lastsMs: 2500,
        kind: 'members',
        needs: [NEW_VOTER],
        weight: 2,
        allows: (node) => canManage(node) && isFree(node) && hasHeir(world, node),
        async run(node) {
          node.mayBeOut = true
          if ((await world.type(node, 'leave --yes --timeout 60s')).ok) await world.retire(node)
        },
      },
      '{retired} is recovered by mistake': {
        kind: 'members',
        needs: [NEW_VOTER, '{node} leaves'],
        allows: (node) =>
          isFull(node) &&
          !node.process &&
          !node.isBusy &&
          !world.members().some(({ peerId }) => peerId === node.peerId),
        run: (node) =>
          world.occupy([node], async () => {
            await world.typeOffline(node, 'cell recover --yes')
            if (await world.start(node)) await delay(15_000)
            for (const other of fellows(node)) {
              const { rivals = [], members } = (await world.get(other, 'recovery'))?.cell ?? {}
              const isIt = ({ peerId }): boolean => peerId === node.peerId
              if (rivals.find(isIt)?.pausesWrites && /left|revoked/.test(members.find(isIt)?.status))
                world.report('a former member pauses its cell', `${other.id} waits because of ${node.id}`)
            }
            await world.stop(node)
          }),
      },
      '{node} renames {node} to {new}': {
        kind: 'members',
        allows: (at, node) => canManage(at, node) && isFree(node),
        run: (at, node, name) =>
          world.occupy([node], async () => {
            renamed.delete(node)
            node.names.unshift(name)
            if ((await world.type(at, `member rename ${node.peerId} ${name}`)).ok)
              renamed.set(node, await world.acknowledge(at))
          }),
      },
      '{node} makes {node} a {sleeper|voter}': {
        lastsMs: 1500,
        kind: 'members',
        needs: [NEW_VOTER],
        weight: 3,
        allows: (at, node, kind) =>
          canManage(at, node) && isFull(node) && isFree(node) && node.kind !== kind && hasHeir(world, node),
        async run(at, node, kind) {
          if ((await world.type(at, `member ${kind === 'voter' ? 'always-on' : 'sleeps'} ${node.peerId}`)).ok)
            node.kind = kind
        },
      },
      '{node} gets a label': {
        kind: 'members',
        allows: (node) => canManage(node) && isFree(node) && !node.label,
        run: (node) =>
          world.occupy([node], async () => {
            if ((await world.type(node, `member label ${node.peerId} rack=${node.id}`)).ok)
              node.label = { rack: node.id, receipt: await world.acknowledge(node) }
          }),
      },
      '{node} lets {node} invite': {
        kind: 'members',
        allows: (at, node) => canManage(at, node) && isFull(node),
        run: (at, node) => world.type(at, `member grant ${node.peerId} issue`),
      },
    },
    remedies: {
      join: { follow: ({ complaint, action }) => joinAgain(complaint, action.needs === 'empty-directory') },
      invite: {
        follow: async ({ complaint }) => void (await addMember(world, world.numbered('new'), complaint.node, 'voter')),
      },
      // A replacement takes a vote too, and needs no help with that.
      'member always-on': {
        applies: ({ complaint: { node, source } }) =>
          source === 'successor' || !world.members(node.cell).some(({ replaces }) => replaces),
      },
      'peer connect': {
        // A node that is alone in its cell dials the other operators.
        applies: ({ complaint, action, sources }) =>
          sources.some(isRunning) ||
          (action.from!.on === 'fellow' && world.fullNodes().some((one) => one !== complaint.node)),
        async follow({ complaint: { node }, sources }) {
          const answers = []
          for (const other of sources.length > 0 ? sources : world.fullNodes().filter((one) => one !== node))
            answers.push(await world.type(node, `peer connect ${dialAddress(other)}`))
          return answers.find(({ ok }) => !ok)
        },
      },
    },
    /** The operator looks up whether a departure with an open outcome has happened. */
    async review() {
      for (const node of world.fullNodes().filter(({ mayBeOut }) => mayBeOut))
        for (const at of fellows(node)) {
          const listed = await world.get(at, 'members')
          if (listed?.members.every(({ peerId }) => peerId !== node.peerId)) await world.retire(node)
        }
    },
    async check() {
      for (const cell of world.liveCells())
        await world.expectWithin(90, 'the roster differs from the members', () => findRosterFault(cell))
      for (const node of world.members()) node.mayBeOut = false
      for (const [node, receipt] of revoked) await checkRevoked(node, receipt)
    },
  }
}
