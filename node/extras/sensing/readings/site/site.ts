import { hasHandedOver } from '../../../../../consensus/cell-state/index.ts'
import { elsewhere, kairos, RECOVER, suggest } from '../../../../../protocols/shared/advice.ts'
import { CodedError, codeOf, messageOf } from '../../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../../protocols/shared/semaphore.ts'
import { counted } from '../../../../base/cli/text.ts'
import type { Going, Loss } from '../../../../base/host/departure.ts'
import { DiskRoom, spaceAt } from '../../../../base/storage/disk-room.ts'
import type { Sublevel } from '../../../../base/storage/sublevel.ts'
import { isFellow, isOfCell } from '../../../../mesh/membership/index.ts'
import type { ReadingsConfig } from '../config.ts'
import type { Terms } from '../format/root.ts'
import { AcceptanceClock } from './acceptance-clock.ts'
import { Backlog, type Room } from './backlog.ts'
import { applyErasures } from './erasures.ts'
import { handIn, type SitePorts } from './hand-in.ts'
import { KeptSignal, type KeptSignalInit } from './kept-signal.ts'
import { SeriesList } from './series-list.ts'

const TERMS = 'terms/'

/** The signals that this node keeps, and those that were removed but still have a backlog. */
export class Site {
  readonly signals = new Map<string, KeptSignal>()
  readonly #ports: SitePorts
  readonly #config: ReadingsConfig
  readonly #init: Pick<KeptSignalInit, 'stopped' | 'onCount'>
  readonly #store: Sublevel
  readonly #disk: DiskRoom
  readonly #changes = new Semaphore(1)
  /** One portion of readings is in memory at a time. */
  readonly #handIns = new Semaphore(1)
  /** The departures of this node that are under way or done. */
  #departures = 0

  constructor(ports: SitePorts, config: ReadingsConfig, init: Pick<KeptSignalInit, 'stopped' | 'onCount'>) {
    this.#ports = ports
    this.#config = config
    this.#init = init
    this.#store = ports.node.store('readings')
    const path = ports.node.paths.data
    this.#disk = new DiskRoom({ path, writer: 'content', hint: 'make room on this disk', look: () => spaceAt(path) })
  }

  get backlogBytes(): number {
    return this.signals.values().reduce((sum, { backlog }) => sum + backlog.bytes, 0)
  }

  async start(): Promise<void> {
    for await (const [, value] of this.#store.entries({ gt: TERMS, lt: `${TERMS}~` })) {
      const kept = await this.#open(JSON.parse(Buffer.from(value).toString()) as Terms)
      void this.#ports.node.started.then(() => kept.plan(0))
    }
  }

  async stop(): Promise<void> {
    await this.#changes.run(() => Promise.all(this.signals.values().map((kept) => kept.stop())))
  }

  keep(terms: Terms, isUtc = false): Promise<KeptSignal> {
    return this.#changes.run(async () => {
      await this.#store.put(TERMS + terms.signal, Buffer.from(JSON.stringify(terms)))
      const kept = this.signals.get(terms.signal) ?? (await this.#open(terms))
      kept.terms = terms
      kept.isUtc = isUtc
      kept.isRecording = true
      void this.#ports.node.started.then(() => kept.plan(0))
      return kept
    })
  }

  release(name: string): Promise<void> {
    return this.#changes.run(async () => {
      const kept = this.signals.get(name)
      if (kept === undefined) return
      kept.isRecording = false
      await kept.sync().catch(() => undefined)
      kept.plan(0)
    })
  }

  async handInAll({ signal, ifStays }: Going): Promise<Loss[]> {
    if (ifStays !== undefined) {
      ifStays.defer(() => void this.#departures--)
      this.#departures++
    }
    const [losses, { self }] = [[] as Loss[], this.#ports.node.membership]
    for (const [name, kept] of this.signals)
      try {
        if (kept.readings > 0) await kept.handInNow(signal)
      } catch (error) {
        signal.throwIfAborted()
        const isMissing = codeOf(error) === 'E_CONTENT_NOT_FOUND'
        const why = isMissing ? 'a block of the kept readings is missing' : messageOf(error)
        losses.push({
          code: codeOf(error),
          message: `the cell does not take ${counted(kept.readings, 'reading')} of ${name} from ${self.name}: ${why}`,
          remedy: isMissing
            ? `start the members that are away; if the block is lost, ${kairos(`signal forget ${name} ${self.peerId}`)} deletes all that the cell holds of the signal`
            : suggest`${elsewhere('doctor')} on ${self.name} says what to do`,
        })
      }
    return losses
  }

  /** @throws {CodedError} E_NOT_KEPT */
  recording(name: string): KeptSignal {
    const kept = this.signals.get(name)
    if (kept?.isRecording === true) return kept
    throw new CodedError('E_NOT_KEPT', `this node does not keep the readings of a signal ${name}`, {
      hint: `add it first, for example with ${kairos(`signal add ${name} --push --level --keep 365d`)}, or give --keep to ${kairos(`signal set ${name}`)} if it exists`,
    })
  }

  async #open(terms: Terms): Promise<KeptSignal> {
    const { stopped } = this.#init
    const backlog = new Backlog(
      this.#store,
      terms.signal,
      this.#room,
      new AcceptanceClock(this.#ports.node.clock.system),
    )
    const series = new SeriesList(this.#store, terms.signal, this.#config.max_series, this.#ports.node.clock.now)
    await Promise.all([backlog.open(), series.open()])
    const kept: KeptSignal = new KeptSignal(terms, {
      ...this.#init,
      backlog,
      series,
      handInMs: 1000 * this.#config.hand_in_s,
      handIn: (current, portion) => this.#handIns.run(() => handIn(this.#ports, current, portion, stopped), stopped),
      applyErasures: () => this.#handIns.run(() => applyErasures(this.#ports, kept, stopped), stopped),
      requireOpen: () => this.#requireOpen(),
      compact: (from, to) => this.#ports.node.compact(this.#store, from, to),
      onDrained: () => void this.#changes.run(() => this.#forgetIfDone(kept)).catch(() => undefined),
    })
    this.signals.set(terms.signal, kept)
    return kept
  }

  async #forgetIfDone(kept: KeptSignal): Promise<void> {
    const name = kept.terms.signal
    if (kept.isRecording || !kept.backlog.isEmpty || this.signals.get(name) !== kept) return
    await Promise.all([kept.series.clear(), kept.backlog.noteDrained(undefined)])
    await this.#store.del(TERMS + name)
    this.signals.delete(name)
  }

  #requireOpen(): void {
    if (this.#departures > 0 || this.#isRemoved())
      throw new CodedError(
        'E_OUTCOME_UNKNOWN',
        'this node is leaving or was removed, so the readings may not reach its cell',
        {
          hint: 'send them to another node',
        },
      )
    const { cellState, membership } = this.#ports.node
    if (cellState === undefined || !hasHandedOver(cellState.tree, membership.self.peerId)) return
    throw new CodedError('E_OUTCOME_UNKNOWN', 'this node has been replaced, so the readings may not reach its cell', {
      hint: suggest`send them to its successor, which ${kairos('status')} names; if that has failed, run ${RECOVER}`,
    })
  }

  /** A full node of the cell has said so, and none has admitted this node. */
  #isRemoved(): boolean {
    const { refusals, membership, network } = this.#ports.node
    const isRefused = refusals
      .ofThisNode()
      .some(
        ({ code, peerId = '' }) => code === 'E_CERT_REVOKED' && isFellow(membership.self, membership.member(peerId)),
      )
    return isRefused && !network.libp2p.getPeers().some((peer) => isOfCell(membership, peer, ['full']))
  }

  /** The backlog has already counted the bytes. */
  readonly #room: Room = async (bytes, write) => {
    if (this.backlogBytes <= this.#config.backlog_bytes) return this.#disk.write(bytes, write)
    throw new CodedError('E_READINGS_FULL', `the backlog of readings has reached ${this.#config.backlog_bytes} bytes`, {
      hint: `${kairos('doctor')} says why it is not handed in; readings.backlog_bytes sets its size`,
    })
  }
}
