import { setTimeout as delay } from 'node:timers/promises'
import type { PeerId } from '@libp2p/interface'
import { z } from 'zod'
import { equalBytes } from '../../../consensus/light/bytes.ts'
import { cidText, parseCid } from '../../../consensus/light/text.ts'
import { decodeExport } from '../../../consensus/light/file.ts'
import { attestedIn, encodeNameProof, versionsIn } from '../../../consensus/light/name-proof.ts'
import { isAfter, type CellVersion } from '../../../consensus/chain/signed-state.ts'
import { entryIn, MAX_PATH } from '../../../consensus/light/state-entry.ts'
import { query } from '../../../protocols/query/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { defineCodec } from '../../../protocols/shared/codec.ts'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { peerOf } from '../../../protocols/shared/peer-of-key.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { READERS } from '../../base/host/query-topic.ts'
import type { Asker } from '../../base/http/caller.ts'
import { CURRENT_MS, startStopwatch } from '../../mesh/cell/index.ts'
import type { AttestedStates } from './attested-states.ts'
import { type Values } from './commands.ts'
import { MAX_ASKED, TIMEOUT_MS, type StateReader } from './state-reader.ts'
import { agreedNames } from '../pins/index.ts'

/** How long a proof waits for the chain to attest a change, and how often it looks. */
export const ATTESTED_MS = 15_000
const LOOK_MS = 250
/** This node has no epoch yet, none that attests the cell, or only one without the state before it. */
const NOT_YET = /^E_(EPOCH_UNKNOWN|LIGHT_NO_NAME|LIGHT_FILE)$/
/** The bytes of a proof per row. As base64 they fit with room to spare. */
const PART_BYTES = 36_000
/** A few blocks, each of a few KiB. */
const MAX_PATH_BYTES = 4_194_304
/** Names of other cells whose proof is kept: one page is often made of many files below one name. */
const MAX_KEPT = 1024

const pathSchema: z.ZodType<readonly Uint8Array[]> = z.array(z.instanceof(Uint8Array)).max(MAX_PATH)
const pathCodec = defineCodec('a proof of a name', MAX_PATH_BYTES, pathSchema)
const partSchema = z.strictObject({ part: z.base64() })

/** How the blocks of a proof go into the rows of a query: mostly into one. */
export function* partsOf(path: readonly Uint8Array[]): Generator<z.output<typeof partSchema>> {
  const bytes = pathCodec.encode(path)
  for (let at = 0; at < bytes.length; at += PART_BYTES)
    yield { part: Buffer.from(bytes.subarray(at, at + PART_BYTES)).toString('base64') }
}

async function pathIn(rows: AsyncIterable<unknown>): Promise<readonly Uint8Array[]> {
  const parts: Uint8Array[] = []
  let bytes = 0
  for await (const row of rows) {
    const part = Buffer.from(partSchema.parse(row).part, 'base64')
    bytes += part.length
    if (bytes > MAX_PATH_BYTES) throw new RangeError('the proof is too long')
    parts.push(part)
  }
  return pathCodec.decode(Uint8Array.from(Buffer.concat(parts)))
}

type ProofNode = Pick<NodeContext, 'chain' | 'network' | 'membership'>

/** Asks a cell for one entry of the state that it has attested. */
export interface Question {
  cell: string
  key: string
  /** The root of that state. */
  root: Uint8Array
  /** The query whose rows hold the path, as `partsOf` writes them. */
  what: string
  params: Record<string, string | boolean>
}

interface Proved {
  version: CellVersion
  versions: Values | undefined
  ageMs: () => number
}

/** Names of any cell of the mesh, each proved by a state that a majority of its cell has signed. */
export class NameProofs {
  readonly #node: ProofNode
  readonly #own: AttestedStates | undefined
  readonly #reader: StateReader
  /** What was proved last, by cell and name; it holds for `CURRENT_MS`, unless the cell signs something newer. */
  readonly #proved = new Map<string, Proved>()

  constructor(node: ProofNode, own: AttestedStates | undefined, reader: StateReader) {
    this.#node = node
    this.#own = own
    this.#reader = reader
  }

  isCell(cell: string): boolean {
    return this.#node.chain.state.operators.some((operator) => operator.cell === cell)
  }

  otherCells(): string[] {
    const { chain, membership } = this.#node
    return chain.state.operators.map(({ cell }) => cell).filter((cell) => cell !== membership.self.cell)
  }

  /**
   * @param keptAt - the time of the version that this cell keeps. A proof of an earlier one is not the last known version.
   * @returns undefined where the cell shows this node no such name
   * @throws {CodedError} E_CELL_UNKNOWN, E_NAME_UNPROVEN
   */
  async find(cell: string, name: string, { signal, stale }: Asker, keptAt = 0): Promise<Values | undefined> {
    const [key, current, floor] = [`${cell}/${name}`, !stale, this.#reader.known(cell)]
    this.#requireRole('names')
    const recent = (version: CellVersion | undefined): Proved | undefined => {
      const known = this.#proved.get(key)
      return known && version && equalBytes(known.version.root, version.root) && known.ageMs() <= CURRENT_MS
        ? known
        : undefined
    }
    const prove = async (peer: PeerId, version: CellVersion): Promise<Proved> => {
      const [ageMs, question] = [startStopwatch(), questionOf(cell, name, version.root, current)]
      const versions = versionsOf(version.root, name, await this.#ask(peer, question, signal))
      // A new share changes no root, so another cell is asked again for a name that it has not shown.
      const isKept = current && (versions !== undefined || cell === this.#node.membership.self.cell)
      return { version, versions, ageMs: isKept ? ageMs : () => Infinity }
    }
    try {
      const found =
        (this.#reader.isConnected(cell) ? undefined : recent(floor)) ??
        (await this.#reader.read({
          cell,
          signal,
          stale,
          prove: async (peer, version) => recent(version) ?? prove(peer, version),
          failure: (why) => unproven(cell, why),
        }))
      if (this.#proved.size >= MAX_KEPT) this.#proved.clear()
      const other = this.#proved.get(key)
      if (other === undefined || !isAfter(other.version, found.version)) this.#proved.set(key, found)
      return found.versions
    } catch (error) {
      const known = current ? undefined : this.#proved.get(key)
      if (known === undefined || (known.versions?.[0][2] ?? Infinity) < keptAt) throw error
      return known.versions
    }
  }

  /**
   * A file that proves to a stranger what a name stands for. For a name of the own cell that has just changed, this waits
   * until the change is attested, since a proof of the version before would mislead. On a new node it also waits for
   * the first epoch and the first attestation.
   *
   * @throws {CodedError} as `find`
   */
  async file(cell: string, name: string, signal: AbortSignal, from?: number): Promise<Uint8Array> {
    const own = cell === this.#node.membership.self.cell ? this.#own : undefined
    const changedAt = own?.changedAt ?? 0
    const until = performance.now() + ATTESTED_MS
    for (;;) {
      const newest = await this.#newest(cell, name, signal, from).catch((error: unknown) => {
        // A member that has just started does not have the state that was attested before.
        const isEarly = NOT_YET.test(codeOf(error)) || (own !== undefined && codeOf(error) === 'E_NAME_UNPROVEN')
        if (!isEarly) throw error
        if (performance.now() > until) throw NOT_YET.test(codeOf(error)) ? unproven(cell, messageOf(error)) : error
        this.#node.chain.pace.wake()
      })
      if (newest && (own === undefined || newest.index >= changedAt || own.isCurrent(name, newest.versions)))
        return newest.versions === undefined ? refuseUnknown(cell, name) : encodeNameProof({ cell, name, ...newest })
      if (performance.now() > until)
        throw new CodedError('E_NAME_UNPROVEN', `${name} has changed, and no epoch attests the change yet`, {
          hint: `try again in a moment; ${kairos('status')} tells whether the chain advances`,
        })
      await delay(LOOK_MS, undefined, { signal })
    }
  }

  async #newest(cell: string, name: string, signal: AbortSignal, from: number | undefined) {
    this.#reader.operator(cell)
    const epoch = await this.#node.chain.exportEpoch('latest', from)
    const { root, index } = attestedIn(decodeExport(epoch), cell)
    const path = await this.path(questionOf(cell, name, root, false), signal)
    return { epoch, index, path, versions: versionsOf(root, name, path) }
  }

  #requireRole(what: string): void {
    const { role } = this.#node.membership.self
    if (this.#own === undefined && !READERS.includes(role))
      throw new CodedError('E_NOT_IN_ROLE', `a ${role} node may not read the ${what} of a cell`, {
        hint: 'ask a full or light node: with --path DIR, or with --api URL and --token',
      })
  }

  /** Returns the blocks that prove an entry, or that there is none. @throws {CodedError} as `find` */
  async path(question: Question, signal: AbortSignal): Promise<readonly Uint8Array[]> {
    const { cell, key, root, what } = question
    this.#requireRole(what)
    let why = 'none of its members is known'
    for (const peer of this.#inOrder(this.#reader.operator(cell).members)) {
      try {
        const path = await this.#ask(peer, question, signal)
        entryIn(root, key, path)
        return path
      } catch (error) {
        signal.throwIfAborted()
        why = messageOf(error)
      }
    }
    throw unproven(cell, why, what)
  }

  /** This node first, then those that are connected. */
  #inOrder(members: readonly Uint8Array[]): PeerId[] {
    const { libp2p } = this.#node.network
    const far = (peer: PeerId): number => (this.#isSelf(peer) ? 0 : libp2p.getConnections(peer).length > 0 ? 1 : 2)
    const peers = members.map((key) => ({ peer: peerOf(key), far: far(peerOf(key)) }))
    return peers
      .sort((a, b) => a.far - b.far)
      .slice(0, MAX_ASKED)
      .map(({ peer }) => peer)
  }

  #isSelf(peer: PeerId): boolean {
    return peer.toString() === this.#node.membership.self.peerId
  }

  async #ask(peer: PeerId, { key, root, what, params }: Question, signal: AbortSignal) {
    if (this.#isSelf(peer) && this.#own !== undefined) return this.#own.proveEntry(key, root)
    const { libp2p } = this.#node.network
    const until = anySignal([signal, AbortSignal.timeout(TIMEOUT_MS)])
    if (libp2p.getConnections(peer).length === 0) await this.#node.network.connect(peer.toString(), until)
    return pathIn(query(libp2p, peer, { what, params }, { signal: until }))
  }
}

function questionOf(cell: string, name: string, root: Uint8Array, current: boolean): Question {
  return { cell, key: agreedNames.keyOf(name), root, what: 'names', params: { name, root: cidText(root), current } }
}

function versionsOf(root: Uint8Array, name: string, path: readonly Uint8Array[]): Values | undefined {
  return versionsIn(root, name, path)?.map(({ cid, by, time }) => [cid, by, time]) as unknown as Values | undefined
}

/** @throws {CodedError} E_NAME_UNKNOWN */
export function refuseUnknown(cell: string, name: string): never {
  // A shared name has no capitals, although the directory that it came from may have.
  const lower = name.toLowerCase()
  const spelling = lower === name ? '' : `a shared name is in lower case, as in @${cell}/${lower}; `
  throw new CodedError(
    'E_NAME_UNKNOWN',
    `nothing is called ${name} in the cell ${cell}, or it is not shared with this node`,
    {
      hint: `${spelling}${kairos('name ls')} lists what you may read, and a new name is known within seconds; the operator of ${cell} shares a name with \`name set ${lower} @${name} --share CELL\``,
    },
  )
}

function unproven(cell: string, why: string, what = 'names'): CodedError {
  const stale = what === 'names' ? ', and `cat`, `get`, `ls` and `diff` read the last known version with --stale' : ''
  return new CodedError('E_NAME_UNPROVEN', `no node can currently prove the ${what} of ${cell}: ${why}`, {
    hint: `try again in a moment; ${kairos('peers')} tells whether a node of ${cell} is connected${stale}`,
  })
}

/** @returns the root that a peer asks about @throws {CodedError} E_INVALID_INPUT */
export function rootIn(text: unknown): Uint8Array {
  const root = typeof text === 'string' ? parseCid(text) : undefined
  if (root === undefined) throw new CodedError('E_INVALID_INPUT', 'the root is not the CID of a cell state')
  return root
}
