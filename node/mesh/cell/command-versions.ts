import type { CommandTable, Tree } from '../../../consensus/cell-state/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { Pause } from '../../../protocols/shared/pause.ts'
import { writableVersion } from '../../base/host/trial.ts'
import type { Sublevel } from '../../base/storage/sublevel.ts'
import { certifiedName, currentMembers } from './members/membership-queries.ts'

/** The keys under which the versions appear in the `heads` of a node's status. */
const HEAD = 'commands'
const MEMBERS_HEAD = 'member-commands'
/** The limit of the status protocol. */
const MAX_HEAD_CHARS = 128
/** Release 0.9.0 knows this version, and admission refuses earlier releases, so every member that gets the log knows it. */
export const MIN_COMMAND_VERSION = 11
const LOOK_MS = 50

/** A release on trial counts as the one that it has replaced, because that one may have to read the log again. */
const ownVersion = (version: number): number => writableVersion('commands', version)

/** Announces this node's command version in its status. */
export function announcedHeads(table: CommandTable): Record<string, string> {
  return { [HEAD]: String(ownVersion(table.version)) }
}

/** Returns what a node's status says of the versions of its cell's other members, by their raft ids. */
function passedOnVersions(heads: Readonly<Record<string, string>> | undefined): Map<number, number> {
  const entries = heads?.[MEMBERS_HEAD]?.split(',').map((entry) => entry.split(':')) ?? []
  return new Map(entries.map(([id, version]) => [Number(id), versionOf(version)]))
}

/** Whether this node, the full node with these heads, or a member that it names, knows only commands before a version. */
export function showsEarlier(heads: Readonly<Record<string, string>> | undefined, version: number): boolean {
  const told = heads?.[HEAD] === undefined ? [] : [versionOf(heads[HEAD]), ...passedOnVersions(heads).values()]
  return [ownVersion(version), ...told].some((one) => one < version)
}

export interface CommandVersionsInit {
  /** Stores each member's announced version, so that an offline member does not block new commands. */
  store: Pick<Sublevel, 'get' | 'put'>
  /** Returns the `heads` from the status of a connected peer. */
  headsOf: (peerId: string) => Readonly<Record<string, string>> | undefined
  tree: () => Tree
  self: string
  /** The name of a known peer. The tree lacks the names of founders. */
  nameOf?: (peerId: string) => string | undefined
  /** How long commands wait, once for each member, for a version that has not been heard yet. */
  waitMs?: number
}

/**
 * Tracks the command version that each member last announced. Members pass these versions on, so a node also learns the
 * version of a member that it has never met.
 */
export class CommandVersions {
  readonly #init: CommandVersionsInit
  readonly #known = new Map<string, number>()
  /** What the store has for each peer. Every proposal asks for the versions, and must not wait for the database. */
  readonly #stored = new Map<string, number | undefined>()
  readonly #missedSince = new Map<string, number>()
  readonly #othersIn = new WeakMap<Tree, { id: number; peerId: string }[]>()

  constructor(init: CommandVersionsInit) {
    this.#init = init
  }

  /**
   * Call this for each status from a full node of the cell, even before it is a member, because it may be offline
   * later.
   *
   * @returns the peer's version; undefined if neither this node nor a connected member has heard it
   */
  async of(peerId: string): Promise<number | undefined> {
    const { store, headsOf } = this.#init
    const key = `${HEAD}/${peerId}`
    // Read before any `await`: the peer may disconnect meanwhile.
    const heads = headsOf(peerId)
    if (heads !== undefined) this.#known.set(peerId, versionOf(heads[HEAD]))
    if (!this.#stored.has(peerId)) {
      const bytes = await store.get(key)
      if (!this.#stored.has(peerId)) this.#stored.set(peerId, bytes && versionOf(Buffer.from(bytes).toString()))
    }
    const kept = this.#stored.get(peerId)
    const version = this.#known.get(peerId) ?? kept ?? this.#passedOn(peerId)
    if (version === undefined) return undefined
    this.#known.set(peerId, version)
    if (version !== kept) {
      await store.put(key, Buffer.from(String(version)))
      this.#stored.set(peerId, version)
    }
    return version
  }

  /** Brings the versions of all members up to date. */
  async refresh(): Promise<void> {
    await Promise.all(this.#others().map(({ peerId }) => this.of(peerId)))
  }

  /** What this node's status says of the other members, as `RAFT_ID:VERSION,…`. */
  heads(): Record<string, string> {
    let text = ''
    for (const { id, peerId } of this.#others()) {
      const version = this.#known.get(peerId)
      const longer = `${text}${text === '' ? '' : ','}${id}:${version}`
      if (version !== undefined && longer.length <= MAX_HEAD_CHARS) text = longer
    }
    return text === '' ? {} : { [MEMBERS_HEAD]: text }
  }

  /**
   * Checks that all members know a command version. A member halts at a log entry that it does not understand.
   *
   * @throws {CodedError} E_MEMBER_OUTDATED, naming the members that do not know the version
   */
  async require(version: number, type: string): Promise<void> {
    if (version <= MIN_COMMAND_VERSION) return
    let lacks = await this.#lacks(version)
    while (lacks.length > 0 && lacks.every((lack) => this.#mayTellSoon(lack))) {
      await new Pause().for(LOOK_MS)
      lacks = await this.#lacks(version)
    }
    if (lacks.length > 0) throw this.#outdated(lacks, type, version)
  }

  /** The entry that adds a member reaches the others before its status does. */
  #mayTellSoon({ peerId, known }: OutdatedMember): boolean {
    if (known !== undefined) return false
    if (!this.#missedSince.has(peerId)) this.#missedSince.set(peerId, performance.now())
    return performance.now() - this.#missedSince.get(peerId)! < (this.#init.waitMs ?? 0)
  }

  async #lacks(version: number): Promise<OutdatedMember[]> {
    const own = ownVersion(version)
    const lacks: OutdatedMember[] = own < version ? [{ peerId: this.#init.self, known: own }] : []
    for (const { peerId } of this.#others()) {
      const known = await this.of(peerId)
      if (known === undefined || known < version) lacks.push({ peerId, known })
    }
    return lacks
  }

  #namesOf(lacks: readonly OutdatedMember[]): string[] {
    const { tree, nameOf } = this.#init
    return lacks.map(({ peerId }) => nameOf?.(peerId) || certifiedName(tree(), peerId) || peerId)
  }

  #others(): { id: number; peerId: string }[] {
    const tree = this.#init.tree()
    const others = this.#othersIn.get(tree) ?? currentMembers(tree).filter(({ peerId }) => peerId !== this.#init.self)
    this.#othersIn.set(tree, others)
    return others
  }

  /** The lowest version that the connected members report for this one. */
  #passedOn(peerId: string): number | undefined {
    const others = this.#others()
    const id = others.find((member) => member.peerId === peerId)?.id
    if (id === undefined) return undefined
    const reported = others.flatMap((member) => passedOnVersions(this.#init.headsOf(member.peerId)).get(id) ?? [])
    return reported.length === 0 ? undefined : Math.min(...reported)
  }

  #outdated(lacks: readonly OutdatedMember[], type: string, version: number): CodedError {
    const names = this.#namesOf(lacks)
    const { peerId, known } = lacks[0]!
    const details = lacks.some((one) => one.known !== undefined) ? { kind: 'earlier-release' as const } : undefined
    if (peerId === this.#init.self)
      return new CodedError('E_MEMBER_OUTDATED', `the command ${type} is not used while its release is on trial`, {
        hint: `try again when ${kairos('update status')} shows that the release is confirmed`,
        details,
      })
    const why =
      known === undefined
        ? `may not know the command ${type}: it has not reported which version of the cell's commands it supports`
        : `does not know the command ${type} yet: it knows version ${known} of the cell's commands, not ${version}`
    return new CodedError('E_MEMBER_OUTDATED', `${names[0]} ${why}`, {
      hint: `start ${names.join(', ')} with this release and try again; ${kairos('member rm NAME --lost')} removes a member that is gone for good`,
      details,
    })
  }
}

interface OutdatedMember {
  peerId: string
  known: number | undefined
}

function versionOf(announced: string | undefined): number {
  return announced !== undefined && /^\d{1,6}$/.test(announced) ? Number(announced) : MIN_COMMAND_VERSION
}
