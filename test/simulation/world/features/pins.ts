/** Files are pinned and unpinned, and their copies rot. The model counts the whole copies on the disks themselves. */
import { rmSync } from 'node:fs'
import { basename } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { erase, largeBlocksOf, nameOf, rot, type StoredBlock } from '../../../helpers/content/rot.ts'
import type { Feature, Node, Order, Receipt } from '../types.ts'
import { canWrite, explain, isRunning, REPAIR_GRACE_S, SCRUB_PERIOD_S, type World } from '../world.ts'

const PIN = '{node} pins a large file with {1|2|2} copies and waits'
/** A large file is one block in a pack. A small one may lie in a database, where the model cannot see it. */
const SIZES = { small: 100, large: 150_000 }
/** A pin that has just been added has its first copy within this time. */
const FETCH_MS = 5000

interface Pin {
  name: string
  cid: string
  content: string
  receipt: Receipt
  isRemoved?: boolean
  /** How many copies the cell has confirmed, and the nodes that have lost one since the last checks. */
  confirmed: number
  struck: Set<Node>
  /** An accident may have taken the last copy. */
  mayBeLost?: boolean
  /** The nodes whose copy was damaged, and how. They need not notice that before a read, an audit or the scrub. */
  rotten: Map<Node, string>
}

export function createFeature(world: World): Feature {
  const pins = new Set<Pin>()
  const { givenUp } = world
  /** The CIDs whose removal was typed, whatever the answer was. */
  const unpinned = new Set<string>()
  let losses = 0
  const isLarge = ({ content }: Pin): boolean => content.length === SIZES.large
  const pinsAt = ({ cell }: Node): Pin[] =>
    [...pins].filter((pin) => pin.receipt.cell === cell && !pin.isRemoved && world.ledger.owes(pin.receipt))
  const hasSoundDisk = ({ machine: { disk } }: Node): boolean => !disk.faultyPaths && !disk.unreadable

  function findCopy(node: Node, { content }: Pin): StoredBlock | undefined {
    const name = nameOf(content)
    return content.length === SIZES.large ? largeBlocksOf(node.path).findLast((one) => one.name === name) : undefined
  }

  const findHolders = (pin: Pin): Node[] => world.fullNodes(pin.receipt.cell).filter((node) => findCopy(node, pin))

  const countReadable = (pin: Pin): number =>
    findHolders(pin).filter((node) => !node.machine.disk.unreadable?.test(findCopy(node, pin)!.pack)).length
  const findHeld = (node: Node): Pin | undefined => pinsAt(node).find((pin) => findCopy(node, pin))

  function noteRot(node: Node, pin: Pin, damage: string): void {
    pin.rotten.set(node, damage)
    pin.struck.add(node)
    pin.mayBeLost ||= !findHolders(pin).some(({ mayBeOut }) => !mayBeOut)
  }

  /** Every copy in the pack that the damage has not spared counts as rotten. */
  function damagePack(node: Node, damage: string, apply: (copy: StoredBlock) => void): void {
    const held = [...pins].filter((pin) => findCopy(node, pin))
    apply(findCopy(node, findHeld(node)!)!)
    for (const pin of held) if (!findCopy(node, pin)) noteRot(node, pin, damage)
  }

  /** The other features would not know of their loss. */
  function hasOnlyPins(node: Node): boolean {
    const [{ pack }, names] = [
      findCopy(node, findHeld(node)!)!,
      new Set(pins.values().map(({ content }) => nameOf(content))),
    ]
    return largeBlocksOf(node.path).every((one) => one.pack !== pack || names.has(one.name))
  }

  function onLoss(node: Node): void {
    losses++
    for (const pin of pins) if (findCopy(node, pin)) pin.struck.add(node)
    for (const pin of pins)
      if (pin.receipt.cell === node.cell && !findHolders(pin).some((one) => one !== node && !one.mayBeOut))
        pin.mayBeLost = true
  }

  /** A copy that a read or a backup has left on another node is only cached, so gc or a departure may take it. */
  async function excuseCached(): Promise<void> {
    for (const pin of pins) pin.mayBeLost ||= pin.struck.size >= pin.confirmed && findHolders(pin).length === 0
  }

  async function add(node: Node, size: string, copies: number, waits: boolean): Promise<void> {
    const [name, lossesBefore] = [world.numbered('file'), losses]
    const content = name.padEnd(SIZES[size], '.')
    const command = `add - --pin ${waits ? '--wait ' : ''}--rmin ${copies} --rmax ${copies} --timeout 20s`
    const { ok, rows } = await world.type(node, command, { input: content })
    // Without a quorum, `add` succeeds and says that nothing is pinned yet.
    if (!ok || rows.some((row) => row.pending)) return
    const receipt = Object.assign(await world.acknowledge(node), { isExported: true })
    pins.add({
      name,
      content,
      cid: rows[0].cid,
      receipt,
      confirmed: waits ? Number(copies) : 1,
      struck: new Set(),
      rotten: new Map(),
      mayBeLost: losses > lossesBefore,
    })
  }

  async function checkAnswers(node: Node, pin: Pin): Promise<void> {
    const { json } = await world.ask(node, `pin status ${pin.cid} --timeout 15s`)
    if (json.copies === undefined) return
    const holders = findHolders(pin)
    for (const { peerId, name } of json.copies.filter(({ status }) => status === 'pinned'))
      if (![...holders, ...pin.rotten.keys()].some((one) => one.peerId === peerId))
        world.report('pin status counts a copy that does not exist', `${node.id} says that ${name} has ${pin.name}`)
    if (
      holders.length === 1 &&
      holders[0] === node &&
      pin.rotten.size === 0 &&
      !node.machine.disk.unreadable &&
      json.copies.some((one) => one.peerId === node.peerId)
    ) {
      const findings = (await world.get(node, 'doctor'))?.findings ?? []
      if (findings.some(({ check, remedy }) => check === 'single copies' && !remedy))
        world.report(
          'doctor overlooks an only copy',
          `${node.id} has the only copy of ${pin.name}${json.copies.length > 1 ? ', which is also allocated to others' : ''}`,
        )
    }
    if (world.happened.has('network') || world.happened.has('clock') || node.cell.isRecovered) return
    const sound = world.fullNodes(node.cell).filter((one) => isRunning(one) && hasSoundDisk(one) && !one.mayBeOut)
    if (!sound.some((one) => holders.includes(one))) return
    // The query reads the block. Other damage is left for the scrub to find.
    if (pin.rotten.get(node) === 'zeroed') {
      const { json: held } = await world.ask(node, `query block ${pin.cid} --peer ${node.peerId}`)
      if (held.data && !findCopy(node, pin))
        world.report('query lists a block that is gone', `${node.id} claims ${pin.name}`)
    }
    if (sound.filter(({ kind }) => kind === 'voter').length >= json.replicationMin) {
      const isRegained = await world.within(
        SCRUB_PERIOD_S + 5 * REPAIR_GRACE_S,
        () => countReadable(pin) >= json.replicationMin,
      )
      // A broken disk may have stopped a voter meanwhile, and nothing moves without a quorum.
      if (!isRegained && (await world.ask(node, 'pin ls --timeout 15s')).ok)
        world.report('a pin lacks copies beside sound members', `${pin.name} is only at ${holders.map(({ id }) => id)}`)
    }
    if (!(holders.includes(node) || pin.rotten.has(node))) return
    const read = await world.ask(node, `cat ${pin.cid} --timeout 60s`)
    if (read.stdout !== pin.content && isRunning(node))
      world.report('a file cannot be read beside a whole copy', `${node.id} reads ${pin.name}: ${explain(read)}`)
  }

  async function checkPin(pin: Pin): Promise<void> {
    const [at] = world.fullNodes(pin.receipt.cell)
    const listed = (await world.insist(at, 'pin ls')).json.pins.find(({ cid }) => cid === pin.cid)
    if (Boolean(listed) === Boolean(pin.isRemoved))
      return world.reportLost(pin.receipt, `${at.id} ${listed ? 'has the removed' : 'lacks the'} pin of ${pin.name}`)
    if (pin.isRemoved || pin.mayBeLost) return
    // A read makes a node notice its damaged copy.
    for (const node of [...pin.rotten.keys()].filter(({ state }) => state === 'member'))
      await world.ask(node, `cat ${pin.cid} --timeout 60s`)
    // The holder reads the file, because a read elsewhere would make a further copy.
    await world.expectWithin(6 * REPAIR_GRACE_S, 'pinned content is missing', async () => {
      const { copies, replicationMin } = (await world.insist(at, `pin status ${pin.cid}`)).json
      const holders = world
        .fullNodes(at.cell)
        .filter((node) => copies.some(({ peerId, status }) => peerId === node.peerId && status === 'pinned'))
      // A cell cannot tell a lost sleeper from one that sleeps, so it keeps that place until somebody removes the member.
      const reserved = copies.filter(
        ({ peerId, sleeps }) => sleeps && world.nodes.findLast((one) => one.peerId === peerId)?.state === 'lost',
      )
      const voters = world.fullNodes(at.cell).filter(({ kind }) => kind === 'voter')
      const owed = Math.max(replicationMin - reserved.length, Math.min(replicationMin, voters.length))
      if (holders.length === 0 || (isLarge(pin) && findHolders(pin).length < owed))
        return `${pin.name} wants ${replicationMin} copies, and has ${copies.map(({ name, status }) => `${name} ${status}`)}`
      const read = await world.ask(holders[0], `cat ${pin.cid} --timeout 30s`)
      return read.stdout !== pin.content && `${holders[0].id} cannot read ${pin.name}: ${explain(read)}`
    })
  }

  /** An export asks a person to repeat removals, so it must name none that nobody has made. */
  async function checkExports(): Promise<void> {
    for (const node of world.fullNodes().filter(({ cell }) => cell.isRecovered && pins.size > 0)) {
      const { exports = [] } = (await world.get(node, 'recovery')) ?? {}
      const manual = exports.flatMap((one) => one.manual).join(' ')
      for (const { cid, name } of pins)
        if (manual.includes(cid) && !unpinned.has(cid) && !givenUp.has(cid))
          world.report('an export invents a removal', `${node.id} lists ${name}: ${manual}`)
    }
  }

  const isOwed = (node: Node, cid: string): boolean => pinsAt(node).some((pin) => pin.cid === cid && !pin.mayBeLost)

  /** @returns the pins whose holders all answer that they have no copy */
  async function listUnheld(node: Node): Promise<Set<string>> {
    const { statuses = [] } = (await world.get(node, 'pins/statuses')) ?? {}
    const lacks = ({ status }): boolean => /^(pin_error|pinning|pin_queued)$/.test(status)
    return new Set(statuses.filter(({ copies }) => copies.length > 0 && copies.every(lacks)).map(({ cid }) => cid))
  }

  /** One damaged store can cost dozens of pins, and a person removes them with one command. */
  async function giveUpLost({ complaint: { node }, action }: Order) {
    const [named] = action.args
    const before = await listUnheld(node)
    await delay(FETCH_MS)
    const unheld = before.intersection(await listUnheld(node))
    const cids = unheld.has(named) ? [...unheld].filter((cid) => !isOwed(node, cid)) : [named]
    for (const pin of pins) if (cids.includes(pin.cid)) pins.delete(pin)
    for (const cid of cids) givenUp.add(cid)
    return world.type(node, ['pin', 'rm', ...cids, '--all-claims'])
  }

  return {
    work: { pins: 5 },
    actions: {
      '{node} pins a {small|large|large} file with {1|2|2|3} copies and {waits|goes on}': {
        kind: 'pins',
        weight: 8,
        allows: (node, _, copies) => canWrite(node) && copies <= world.fullNodes(node.cell).length,
        run: (node, size, copies, then) => add(node, size, copies, then === 'waits'),
      },
      '{node} removes a pin': {
        kind: 'pins',
        needs: [PIN],
        allows: (node) => canWrite(node) && pinsAt(node).length > 0,
        async run(node) {
          const [pin] = pinsAt(node)
          pins.delete(pin)
          unpinned.add(pin.cid)
          if ((await world.type(node, `pin rm ${pin.cid} --timeout 10s`)).ok)
            pins.add({ ...pin, isRemoved: true, receipt: await world.acknowledge(node) })
        },
      },
      '{node} collects garbage': {
        kind: 'pins',
        allows: canWrite,
        run: (node) => world.type(node, 'repo gc --timeout 20s'),
      },
      'a large block of {node} is {zeroed|flipped}': {
        kind: 'pins',
        needs: [PIN],
        weight: 2,
        allows: findHeld,
        run: (node, damage) => damagePack(node, damage, (copy) => (damage === 'flipped' ? rot : erase)(copy)),
      },
      'a pack of large blocks of {node} is gone': {
        kind: 'pins',
        needs: [PIN],
        allows: (node) => findHeld(node) && hasOnlyPins(node),
        run: (node) => damagePack(node, 'gone', ({ pack }) => rmSync(pack)),
      },
      'a pack of large blocks of {node} lies on a bad sector': {
        kind: 'pins',
        needs: [PIN],
        allows: (node) => hasSoundDisk(node) && findHeld(node) && hasOnlyPins(node),
        run(node) {
          node.machine.disk.unreadable = new RegExp(basename(findCopy(node, findHeld(node)!)!.pack))
        },
      },
    },
    remedies: {
      'pin rm': {
        applies: ({ complaint, action }) => action.if === 'content-lost' && !isOwed(complaint.node, action.args[0]),
        follow: giveUpLost,
      },
    },
    // The manual says that this check fails for a day after the owner has removed the pin of a feature.
    accepts: ({ source, text }) =>
      source.startsWith('removed pins') && givenUp.values().some((cid) => text.includes(cid)),
    onLoss,
    afterStep: excuseCached,
    async review() {
      await excuseCached()
      await checkExports()
    },
    async checkDuringFaults() {
      const asked = world.fullNodes().filter(isRunning)
      await Promise.all(
        asked.flatMap((node) =>
          pinsAt(node)
            .filter(isLarge)
            .slice(-3)
            .map((pin) => checkAnswers(node, pin)),
        ),
      )
    },
    async check() {
      for (const pin of pins) if (world.ledger.owes(pin.receipt)) await checkPin(pin)
      for (const { struck } of pins) struck.clear()
    },
  }
}
