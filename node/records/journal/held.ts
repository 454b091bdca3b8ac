import { parseCheckpoint } from '../../../consensus/tlog/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { peerIdNamed } from '../../mesh/membership/index.ts'
import { parseOrigin } from './origin.ts'
import type { ReadableJournal } from './remote.ts'
import type { RunningJournal } from './running.ts'
import type { Source } from './tiles.ts'

type Members = Pick<NodeContext['membership'], 'self' | 'members'>

/** The journals that are here: this node's own, and the copies that it has of others. */
export class HeldJournals {
  readonly #members: Members
  readonly #running: Pick<RunningJournal, 'source' | 'remote' | 'witnessed'>

  constructor(members: Members, running: Pick<RunningJournal, 'source' | 'remote' | 'witnessed'>) {
    this.#members = members
    this.#running = running
  }

  /**
   * @param text - name or peer id of a node; this node by default
   * @returns its peer id
   * @throws {CodedError} E_MEMBER_UNKNOWN, E_INVALID_INPUT if the name is ambiguous
   */
  async peerIdOf(text: string | undefined): Promise<string> {
    const { self } = this.#members
    if (text === undefined) return self.peerId
    const members = [self, ...this.#members.members()]
    const found = peerIdNamed(members, text) ?? peerIdNamed(await this.#followed(), text)
    if (found !== undefined) return found
    throw new CodedError('E_MEMBER_UNKNOWN', `no known node is called ${text}`, {
      hint: `${kairos('peers')} lists the nodes of the mesh`,
    })
  }

  /** @throws {CodedError} E_JOURNAL_NO_COPY, and as `peerIdOf` */
  async of(text?: string): Promise<Source> {
    const peerId = await this.peerIdOf(text)
    return (await this.#running.source(peerId)) ?? this.#refuse(peerId, (await this.names()).get(peerId) ?? peerId)
  }

  /**
   * Like `of`, but read-only. Without a local copy, a node of this cell is asked directly.
   *
   * @throws {CodedError} as `of`
   */
  async entriesOf(text?: string): Promise<ReadableJournal> {
    const peerId = await this.peerIdOf(text)
    return (await this.#running.remote(peerId)) ?? (await this.of(peerId)).store
  }

  /** @returns undefined if the journal is not stored here, or is no longer its node's current journal */
  async called(origin: string): Promise<Source | undefined> {
    const source = await this.#running.source(parseOrigin(origin)?.peerId ?? '')
    return source && (await originOfSource(source)) === origin ? source : undefined
  }

  /** Returns the nodes' names by peer id. */
  async names(): Promise<Map<string, string>> {
    const known = [...(await this.#followed()), ...this.#members.members(), this.#members.self]
    return new Map(known.map(({ peerId, name }) => [peerId, name || peerId]))
  }

  /** The journals of former members are kept. */
  async #followed(): Promise<{ peerId: string; name: string }[]> {
    const followed = []
    for await (const { peerId, name } of this.#running.witnessed()) followed.push({ peerId, name })
    return followed
  }

  /** Full nodes and witnesses keep copies of their cell's journals. */
  #refuse(peerId: string, name: string): never {
    const { self } = this.#members
    const members = this.#members.members()
    const cell = members.find((one) => one.peerId === peerId)?.cell
    const holders = members.filter(
      (one) => one.peerId !== self.peerId && one.cell === cell && (one.role === 'witness' || one.role === 'full'),
    )
    const names = holders.map((one) => one.name || one.peerId).join(' or ') || 'a full node or a witness of its cell'
    const why = cell === undefined || cell === self.cell ? '' : `, which stays in the cell ${cell}`
    throw new CodedError('E_JOURNAL_NO_COPY', `this node has no copy of the journal of ${name}${why}`, {
      hint: `ask ${names}: with --path DIR, or with --api URL and --token`,
    })
  }
}

export async function originOfSource({ checkpoint }: Source): Promise<string> {
  return parseCheckpoint(await checkpoint())!.origin
}
