import {
  certificateCodec,
  cidOfSet,
  DOMAIN,
  genesisState,
  headerCodec,
  partsCodec,
  validatorsCodec,
  valueOf,
  voteBody,
  type EpochHeader,
} from '../../../consensus/chain/index.ts'
import { buildExport, type ExportChain } from '../../../consensus/light/build-export.ts'
import { compareBytes, equalBytes } from '../../../consensus/light/bytes.ts'
import type { Validator } from '../../../consensus/bft/index.ts'
import { resolvePaths } from '../../../node/base/config/paths.ts'
import { requireMembership } from '../../../node/mesh/membership/files.ts'
import { loadNodeKey } from '../../../node/base/storage/key-file.ts'
import { createSyncHandler } from '../../../protocols/sync/index.ts'
import type { Handler } from '../../../protocols/shared/serve.ts'
import type { SyncEpoch } from '../../../protocols/sync/types.ts'
import { genesisCodec } from '../../../protocols/admission/codec.ts'
import { createLog } from '../../../node/base/telemetry/log.ts'
import type { MeshMember } from './mesh-member.ts'
import { Pen } from './mesh-pen.ts'

/** How far ahead it says that it is, so that all who follow turn to it. */
const BOAST = 1_000
const ONE = 2 ** 30

export type Changes = Partial<EpochHeader>

/**
 * Has the keys of validators that are none any more, and the record: what it hands out of later epochs is as it should be
 * but for T_global, and certified by those keys.
 */
export class Forger {
  /** of epochs that it has handed out forged */
  readonly served: number[] = []
  readonly #member: MeshMember
  readonly #pens: readonly Pen[]
  readonly #genesis: Uint8Array
  #handler: Handler | undefined
  #last: SyncEpoch | undefined

  private constructor(member: MeshMember, pens: readonly Pen[], genesis: Uint8Array) {
    this.#member = member
    this.#pens = pens.toSorted((a, b) => compareBytes(a.key, b.key))
    this.#genesis = genesis
  }

  /** @param directories - of the nodes whose keys it has: founders of the mesh */
  static async of(member: MeshMember, directories: readonly string[]): Promise<Forger> {
    const homes = directories.map((path) => resolvePaths({ path, env: {} }))
    const pens = await Promise.all(homes.map(async ({ key }) => Pen.of(await loadNodeKey(key), member.pen.mesh)))
    const { genesis } = await requireMembership(homes[0]!)
    return new Forger(member, pens, genesisCodec.encode(genesis))
  }

  /** Who decided the first epoch. */
  get founders(): readonly Validator[] {
    return genesisState(genesisCodec.decode(this.#genesis), this.#member.pen.mesh).validators
  }

  /** Answers on `/kairos/sync/1.0.0`: the truth up to `lastTrue`, what it has forged of all that comes after. */
  async serve(lastTrue: number): Promise<void> {
    const { localChain, network } = this.#member
    this.#handler = createSyncHandler({
      libp2p: network.libp2p,
      chain: {
        head: () => ({ height: localChain.state.height + BOAST, value: localChain.state.head, lowest: 1 }),
        epoch: (height) => (height <= lastTrue ? this.#kept(height) : this.#serve(height)),
        state: async () => undefined,
        proof: (from) => this.export(localChain.state.height, from, []),
        onHead: (listener) => localChain.onFinal(() => listener()),
      },
      isMember: () => true,
      refused: () => undefined,
      judge: () => undefined,
      log: createLog({ level: 'silent', format: 'text' }).forComponent('kairos:test'),
    })
    await this.#handler.start()
  }

  async stop(): Promise<void> {
    await this.#handler?.stop()
  }

  /** @param changes - of the header, beside T_global */
  async forge(height: number, changes: Changes = {}): Promise<SyncEpoch> {
    const { header, ...lists } = partsCodec.decode((await this.#kept(height)).block)
    const forged = headerCodec.encode({ ...headerCodec.decode(header), t: [ONE, 0], median: [ONE, 0], ...changes })
    const block = partsCodec.encode({ header: forged, ...lists })
    const value = valueOf(forged)
    const body = voteBody(this.#member.pen.mesh, { height, round: 0, kind: 'precommit', value })
    const sign = (pen: Pen) => ({ validator: pen.key, signature: pen.sign(DOMAIN.vote, body) })
    const certificate = { height, round: 0, value, signatures: this.#pens.map(sign) }
    return { height, block, certificate: certificateCodec.encode(certificate) }
  }

  /** As `kairos epoch export` makes it, of a record in which some epochs are not as they should be. */
  export(height: number, from: number, forged: readonly SyncEpoch[], sets: readonly (readonly Validator[])[] = []) {
    const chain: ExportChain = {
      genesis: this.#genesis,
      epoch: async (of) => forged.find((epoch) => epoch.height === of) ?? this.#kept(of),
      set: async (cid) => {
        const own = sets.find((set) => equalBytes(cidOfSet(set), cid))
        return own ? validatorsCodec.encode(own) : this.#member.localChain.chain.set(cid)
      },
      stateBefore: async () => undefined,
    }
    return buildExport(chain, height, from)
  }

  /**
   * Forges an epoch, and waits for it if it is the first of a range. The rest of the range repeats the last forgery,
   * which the asker never gets to. A range is sent in batches, so waiting for each epoch would make the asker time out
   * before it saw the first.
   */
  async #serve(height: number): Promise<SyncEpoch> {
    const { localChain } = this.#member
    if (height > localChain.state.height && this.#last?.height === height - 1)
      return (this.#last = { ...this.#last, height })
    while (localChain.state.height < height) {
      const { promise, resolve } = Promise.withResolvers<void>()
      const end = localChain.onFinal(() => resolve())
      await promise
      end()
    }
    this.served.push(height)
    return (this.#last = await this.forge(height))
  }

  async #kept(height: number): Promise<SyncEpoch> {
    const epoch = await this.#member.localChain.chain.epoch(height)
    if (epoch === undefined) throw new Error(`the forger does not have epoch ${height}`)
    return { height, ...epoch }
  }
}
