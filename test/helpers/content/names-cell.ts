/** The pins and the names of one cell over its real state machine. Raft, the network and the block store are left out. */
import { CID } from 'multiformats/cid'
import { pinOf } from '../../../consensus/cell-state/index.ts'
import { callerWithin } from '../../../node/base/host/member-limit.ts'
import { steadyClock } from '../../../node/base/host/wall-clock.ts'
import { OWNER, type Asker, type Caller } from '../../../node/base/http/caller.ts'
import { CellNames } from '../../../node/files/names/cell-names.ts'
import { changing } from '../../../node/files/names/changes.ts'
import { VersionsOfPins } from '../../../node/files/names/pin-versions.ts'
import * as routes from '../../../node/files/names/routes.ts'
import { VERSION_COMMANDS } from '../../../node/files/names/version-commands.ts'
import { expireClaims } from '../../../node/files/pins/claims/agreed-claims.ts'
import { byLightNode } from '../../../node/files/pins/claims/claims.ts'
import { expirePins } from '../../../node/files/pins/periodic-tasks.ts'
import { PinsetIndex } from '../../../node/files/pins/pinset-index.ts'
import { AgreedPins } from '../../../node/files/pins/pinset.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Dice } from '../../simulation/dice.ts'
import { peer } from '../../unit/consensus/cell-state/cell.ts'
import { Fuse, MemorySublevel } from '../storage/memory-sublevel.ts'
import { NameState } from './fake-names.ts'

export const READERS = ['beta', 'gamma']
const LIGHT = peer('L')
export const LIMITED = {
  ...callerWithin(['pin.own', 'pin.read'], 'tablet'),
  peerId: LIGHT,
  claimant: byLightNode(LIGHT),
}

export const askerOf = (caller: Caller = OWNER): Asker => ({
  caller,
  signal: new AbortController().signal,
  stale: false,
})

export class NamesCell {
  readonly machine = new NameState()
  readonly index = new PinsetIndex(new MemorySublevel())
  /** The roots whose blocks are stored. */
  readonly stored = new Set<string>()
  readonly listeners = new Set<(keys: string[]) => void>()
  readonly dice: Dice
  now = Date.UTC(2030, 0, 1)
  /** A member runs the last release, so the cell refuses the commands of versions. */
  isOutdated = false
  /** Whether the pins have their minimum of copies. */
  isHeld = true

  constructor(dice: Dice) {
    this.dice = dice
    for (const name of 'AB') this.machine.run('member-join', { peerId: peer(name), incarnation: new Uint8Array(16) })
    this.index.open(this.tree, this.machine.state.applied.index)
  }

  get tree() {
    return this.machine.state.tree
  }

  requireKnown(type: string): void {
    if (this.isOutdated && VERSION_COMMANDS.some((one) => one.type === type))
      throw new CodedError('E_MEMBER_OUTDATED', type)
  }

  apply({ type, ...fields }): void {
    this.requireKnown(type)
    const result = this.machine.run(type, fields, this.now)
    this.index.update(this.machine.changed, this.tree, this.machine.state.applied.index)
    for (const listener of this.listeners) listener(this.machine.changed)
    if (!result.ok) throw new CodedError(result.code, type)
  }

  collectGarbage(): void {
    for (const cid of this.stored) if (pinOf(this.tree, cid) === undefined) this.stored.delete(cid)
  }
}

/** One process of a member. It takes itself for the leader, so two of them do the leader's work at once. */
export class NamesMember {
  readonly names: CellNames
  readonly pins: AgreedPins
  readonly node
  readonly isLeader = true
  readonly #cell: NamesCell
  readonly #fuse: Fuse
  readonly #handlers
  readonly #changed = (keys?: string[]): void => this.names.migration.changed(keys)

  /** @param fuse - kills the process at one of its commands */
  constructor(cell: NamesCell, name: string, fuse = new Fuse()) {
    this.#cell = cell
    this.#fuse = fuse
    const self = { peerId: peer(name), cell: 'home', role: 'full' }
    const members = [self, ...READERS.map((one) => ({ peerId: one, cell: one, role: 'full' }))]
    const content = {
      resolve: async (path) => CID.parse(path),
      has: async (cid) => cell.stored.has(`${cid}`),
      guardOf: () => undefined,
      stat: async () => ({ type: 'file', size: 1 }),
      local: { get: async () => undefined },
    }
    const status = async () => ({ pinned: Number(cell.isHeld), replicationMin: 1, copies: [] })
    this.node = {
      cellState: this,
      content,
      clock: steadyClock(() => cell.now),
      membership: { self, members: () => members, member: (id) => members.find(({ peerId }) => peerId === id) },
      operations: { pins: { list: (filter, page) => this.pins.list(filter, page), status } },
      api: { call: async (route, params, { caller }) => ({ document: await this.call(route, params, caller) }) },
      events: { publish() {} },
      load: async () => ({ publishingRisk: async () => undefined }),
      log: { forComponent: () => ({ debug: (_, { reason }) => Promise.reject(new Error(reason)) }) },
    }
    this.names = new CellNames(this.node, this, () => false)
    const versions = new VersionsOfPins(this.names)
    const mesh = { self: self.peerId, peerIdOf: (id) => id, nameOf: (id) => id }
    const { clock } = this.node
    this.pins = new AgreedPins({
      cell: this,
      content,
      mesh,
      pinsetIndex: cell.index,
      clock,
      versions: async () => versions,
    })
    const ipns = { about: () => ({}), onSet: async () => undefined }
    const resolver = { parts: (name) => [this.node.membership.self.cell, name] }
    this.#handlers = changing(routes, { node: this.node, inCell: () => this.names, ipns, resolver })
    cell.listeners.add(this.#changed)
  }

  get tree() {
    return this.#cell.tree
  }

  async read(): Promise<void> {
    this.#fuse.check()
  }

  async requireKnown(type: string): Promise<void> {
    this.#cell.requireKnown(type)
  }

  /** The commands of two members overtake each other. */
  async submit(request): Promise<void> {
    for (let turns = this.#cell.dice.exponential(30); turns >= 0; turns--) await undefined
    this.#fuse.step(() => this.#cell.apply(request))
  }

  call(route, params, caller: Caller = OWNER) {
    const asker = askerOf(caller)
    return this.#handlers.find((one) => one.route === route).answer({ params, ...asker, asker })
  }

  /** Runs a task as its scheduler would: only if it says that it has work. */
  async runTask(part: 'migration' | 'upkeep'): Promise<void> {
    const { isNeeded, run } = this.names[part].task.spec
    if (isNeeded()) await run(new AbortController().signal)
  }

  async expire(): Promise<void> {
    const { now, index } = this.#cell
    await this.names.upkeep.expire(now)
    await expireClaims({ cell: this, self: this.node.membership.self.peerId }, now)
    await expirePins(this, index, now)
  }

  end(): void {
    this.#cell.listeners.delete(this.#changed)
  }
}
