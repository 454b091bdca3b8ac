import { hash, randomBytes } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError, messageOf } from '../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../protocols/shared/semaphore.ts'
import { DEFAULT_SIGNAL, MAX_SIGNALS, type Slot } from '../../../protocols/signals/index.ts'
import { requireRight } from '../../base/host/member-limit.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { Sublevel } from '../../base/storage/sublevel.ts'
import type { Disturbance, Finding } from '../phase/index.ts'
import { feedChain, requireFreeChain } from './chain.ts'
import { defaultSignal } from './default-signal.ts'
import { exportedSignal } from './exported.ts'
import { checkHosts, readingWriterOf, type ReadingWriter } from './keep.ts'
import { Learned, type Facts } from './learned.ts'
import { endSession, subscribe } from './inputs/mqtt.ts'
import { NamedSignal, type OwnSignal } from './own-signal.ts'
import type { SignalChange, SignalSettings } from './routes.ts'
import { addImpliedSettings, brokerOf, changedSettings, checkSettings } from './settings.ts'
import type { SlotEvent } from './types.ts'
import { readings } from './optional.ts'
import { ConfiguredInput } from './inputs/configured.ts'

/** Lets people, and programs that look for leaked secrets, tell a signal's secret from a token. */
export const SECRET_PREFIX = 'ksig_'

const SELECTORS = [
  'mqtt',
  'serial',
  'pmu',
  'pmuId',
  'station',
  'channel',
  'push',
  'field',
  'measurement',
  'tag',
  'idFields',
  'series',
] as const

/** Starts an oscillator, and passes on the lock and the beats of a signal. @returns a function that ends that */
type Attach = (settings: SignalSettings, isNew: boolean) => Promise<() => void>

type OnDisturbance = (signal: string, disturbance: Disturbance) => void

interface Stored {
  settings: SignalSettings
  /** The SHA-256 hash of the secret. */
  secretHash?: string
  /** Tells the signal's session at its broker from that of a removed signal with the same name. */
  nonce?: string
  facts?: Facts
}

/** The signals of this node. A change is on disk before it is acknowledged. */
export class Registry {
  /** The sensors. Oscillators are not among them, because nothing may take them for measurements. */
  readonly own = new Map<string, OwnSignal>()
  readonly #node: NodeContext
  readonly #store: Sublevel
  readonly #onSlot: (event: SlotEvent) => void
  readonly #attach: Attach
  readonly #onDisturbance: OnDisturbance | undefined
  readonly #inputs = new Map<
    string,
    { secretHash: string | undefined; disconnect(): void; onRemoved?(): Promise<void> }
  >()
  readonly #changes = new Semaphore(1)
  #isRunning = false
  #configured: ConfiguredInput | undefined

  constructor(
    node: NodeContext,
    onSlot: (event: SlotEvent) => void,
    attach: Attach = async () => () => undefined,
    onDisturbance?: OnDisturbance,
  ) {
    this.#onDisturbance = onDisturbance
    this.#attach = attach
    this.#node = node
    this.#store = node.store('signals')
    this.#onSlot = onSlot
  }

  start(): Promise<void> {
    const { config, coherence } = this.#node
    if (config.signal.source !== 'none' && coherence.hasTransducers) this.#runConfigured()
    return this.#changes.run(async () => {
      if (this.own.has(DEFAULT_SIGNAL)) await this.#attach({ name: DEFAULT_SIGNAL }, false)
      for await (const [, value] of this.#store.entries())
        await this.#run(JSON.parse(Buffer.from(value).toString()) as Stored)
      this.#isRunning = true
    })
  }

  /** @see HeardSites.hasFeed */
  hasFeed(): Promise<boolean | undefined> {
    return this.#changes.run(async () => (this.#isRunning ? this.#node.coherence.feed !== undefined : undefined))
  }

  #runConfigured(): void {
    const input = (this.#configured = new ConfiguredInput(this.#node))
    // The phases of a keyed signal differ from node to node by design, so it makes no slots.
    if (this.#node.config.signal.reference === 'keyed') return input.start(() => undefined)
    const { signal, take } = defaultSignal(this.#node, input, (slot) => this.#announce(DEFAULT_SIGNAL, slot))
    this.own.set(DEFAULT_SIGNAL, signal)
    input.start(take)
  }

  async stop(): Promise<void> {
    await this.#configured?.stop()
    await this.#changes.run(async () => {
      for (const { disconnect } of this.#inputs.values()) disconnect()
      this.#inputs.clear()
    })
    await this.#changes.settled()
  }

  /** A PMU names its own rhythm. It is asked only once the other settings are known to be valid. */
  async completeSettings(settings: SignalSettings, signal: AbortSignal): Promise<SignalSettings> {
    if (settings.pmu === undefined || settings.rhythmHz !== undefined) return settings
    this.#check({ ...settings, rhythmHz: 50 })
    const { askNominalHz } = await import('./inputs/pmu/connection.ts')
    return {
      ...settings,
      rhythmHz: await askNominalHz(settings, { stop: signal, now: () => this.#node.meshTime.now() }),
    }
  }

  /** @returns the secret of a signal that accepts pushes */
  add(settings: SignalSettings): Promise<string | null> {
    const { name } = settings
    this.#check(settings)
    return this.#changes.run(async () => {
      if (this.#inputs.has(name))
        throw new CodedError('E_SIGNAL_EXISTS', `this node already has a signal ${name}`, {
          hint: `change it with ${kairos(`signal set ${name}`)}, or first run ${kairos(`signal rm ${name}`)}`,
        })
      this.#requireRoom()
      this.#requireFreePort(settings)
      if (settings.chain === true) requireFreeChain(this.#node.coherence)
      const secret = settings.push === true ? newSecret() : null
      const stored: Stored = {
        settings,
        nonce: randomBytes(8).toString('hex'),
        ...(secret !== null && { secretHash: hash('sha256', secret) }),
      }
      await this.#store.put(name, Buffer.from(JSON.stringify(stored)))
      await this.#run(stored, true)
      return secret
    })
  }

  async exportAll(): Promise<Map<string, Uint8Array>> {
    const all = new Map<string, Uint8Array>()
    for await (const [name, value] of this.#store.entries()) all.set(Buffer.from(name).toString(), value)
    return all
  }

  /** @see SignalTransfer.adopt */
  adopt(exported: Uint8Array): Promise<boolean> {
    return this.#changes.run(async () => {
      const stored: Stored = exportedSignal.parse(JSON.parse(Buffer.from(exported).toString()))
      const { settings, secretHash, nonce } = stored
      // A host may have left the mesh since the signal was added.
      this.#check({ ...settings, ...(settings.with && { with: [] }) })
      const own = this.#inputs.has(settings.name) ? await this.#store.get(settings.name) : undefined
      const before = own && (JSON.parse(Buffer.from(own).toString()) as Stored)
      if (before === undefined) this.#requireRoom()
      else if (before.nonce !== nonce) return false
      else if (isDeepStrictEqual([before.settings, before.secretHash], [settings, secretHash])) return true
      await this.#store.put(settings.name, Buffer.from(JSON.stringify(stored)))
      await (before === undefined ? this.#run(stored, true) : this.#rerun(stored, before.settings, false))
      return true
    })
  }

  /**
   * The cell lengthens what it holds before anything is stored here, so a failure leaves the signal as it was.
   *
   * @param allow - throws if the caller may not have a signal with these settings
   */
  change(change: SignalChange, allow: (settings: SignalSettings) => void, signal: AbortSignal) {
    const { name } = change
    return this.#changes.run(async () => {
      this.#requireOwn(name)
      const before = JSON.parse(Buffer.from((await this.#store.get(name))!).toString()) as Stored
      const [was, settings] = [before.settings, changedSettings(before.settings, change)]
      for (const one of [was, settings]) allow(one)
      this.#check(settings)
      if (settings.serial !== was.serial) this.#requireFreePort(settings)
      if (settings.chain === true && this.#node.coherence.feed?.name !== name) requireFreeChain(this.#node.coherence)
      const isLonger = (settings.keepS ?? 0) > (was.keepS ?? Infinity)
      const segments = isLonger ? await (await this.#node.load(readings)).lengthen(name, settings.keepS!, signal) : 0
      const token = settings.push === true && before.secretHash === undefined ? newSecret() : null
      const stored: Stored = { ...before, settings, ...(token !== null && { secretHash: hash('sha256', token) }) }
      if (settings.push !== true) delete stored.secretHash
      // The signal is bound anew to the first series or topic that it reads, and learns that sensor's amplitude.
      const isGiven = (key: (typeof SELECTORS)[number]) => key in change || change.unset?.includes(key)
      if (SELECTORS.some((key) => isGiven(key) && !(key === 'mqtt' && hasOnlyMoved(was, settings)))) {
        delete stored.facts?.source
        delete stored.facts?.usualAmplitude
      }
      if (was.rhythmHz !== settings.rhythmHz || was.phases !== settings.phases) delete stored.facts?.usualAmplitude
      // A session that the node ends itself is no loss at the broker.
      if (!isDeepStrictEqual(sessionOf(was), sessionOf(settings))) delete stored.facts?.subscribedMs
      await this.#store.put(name, Buffer.from(JSON.stringify(stored)))
      await this.#rerun(
        stored,
        was,
        Object.keys(change).every((key) => ['name', 'keepS', 'with'].includes(key)),
      )
      return { token, segments }
    })
  }

  /** @param isOnlyKeeping - the input then stays connected, and the signal keeps its lock */
  async #rerun(stored: Stored, was: SignalSettings, isOnlyKeeping: boolean): Promise<void> {
    const [{ settings }, { name }] = [stored, was]
    const [running, input] = [this.own.get(name), this.#inputs.get(name)!]
    if (isOnlyKeeping && running instanceof NamedSignal && was.keepS !== undefined) {
      await readingWriterOf(this.#node, Object.assign(running.settings, addImpliedSettings(settings)))
      return
    }
    input.disconnect()
    // The stored end of the subscription may be minutes old, and the next subscription would report those as a gap.
    if (running instanceof NamedSignal && stored.facts?.subscribedMs !== undefined)
      stored.facts.subscribedMs = running.learned.facts.subscribedMs ?? stored.facts.subscribedMs
    if (this.#node.coherence.feed?.name === name) this.#node.coherence.detach()
    if (!isDeepStrictEqual(sessionOf(was), sessionOf(settings))) await input.onRemoved?.()
    if (settings.oscillator === true) this.own.delete(name)
    await this.#run(stored, true)
    if (was.keepS !== undefined && settings.keepS === undefined) await (await this.#node.load(readings)).release(name)
  }

  #check(settings: SignalSettings): void {
    checkSettings(settings)
    checkHosts(this.#node, settings)
    // An oscillator that cannot hear the others would only pull them away.
    if (settings.oscillator === true) requireRight(this.#node.membership.self.allow, ['signal.read'], settings.name)
  }

  #requireRoom(): void {
    if (this.#inputs.size + Number(this.own.has(DEFAULT_SIGNAL)) >= MAX_SIGNALS)
      throw new CodedError('E_SIGNAL_LIMIT', `a node can have at most ${MAX_SIGNALS} signals`, {
        hint: `remove one with ${kairos('signal rm')}, or add this one to another node`,
      })
  }

  #requireOwn(name: string): void {
    if (name === DEFAULT_SIGNAL)
      throw new CodedError('E_INVALID_INPUT', 'the configuration defines the signal "default"', {
        hint: `run ${kairos('config set signal.source none')} and restart the node`,
      })
    if (!this.#inputs.has(name)) throw noSignal(`this node has no signal ${name}`)
  }

  remove(name: string): Promise<void> {
    return this.#changes.run(async () => {
      this.#requireOwn(name)
      await this.#store.del(name)
      const input = this.#inputs.get(name)!
      input.disconnect()
      if (this.#node.coherence.feed?.name === name) this.#node.coherence.detach()
      const isKept = this.settingsOf(name)?.keepS !== undefined
      this.#inputs.delete(name)
      this.own.delete(name)
      if (isKept) await (await this.#node.load(readings)).release(name)
      await input.onRemoved?.()
    })
  }

  settingsOf(name: string): SignalSettings | undefined {
    const signal = this.own.get(name)
    return signal instanceof NamedSignal ? signal.settings : undefined
  }

  readingWriterOf(name: string): ReadingWriter | undefined {
    const signal = this.own.get(name)
    return signal instanceof NamedSignal ? signal.readingWriter : undefined
  }

  /** @throws {CodedError} E_NO_SIGNAL */
  pushTarget(name: string): NamedSignal {
    const signal = this.own.get(name)
    if (signal instanceof NamedSignal && signal.settings.push === true) return signal
    throw noSignal(`this node has no signal ${name} that accepts pushes`)
  }

  /** Comparing hashes takes a time that reveals nothing about a secret. */
  nameOfSecret(secret: string): string | undefined {
    const given = hash('sha256', secret)
    return [...this.#inputs].find(([, { secretHash }]) => secretHash === given)?.[0]
  }

  /** Two readers of one port would each get some of its bytes. */
  #requireFreePort({ serial }: SignalSettings): void {
    if (serial === undefined) return
    const reader = [...this.own.keys()].find((name) => this.settingsOf(name)?.serial === serial)
    if (reader !== undefined)
      throw new CodedError('E_SIGNAL_EXISTS', `the signal ${reader} already reads ${serial}`, {
        hint: `a port feeds one signal; to change it, first run ${kairos(`signal rm ${reader}`)}`,
      })
  }

  async #run(stored: Stored, isNew = false): Promise<void> {
    const { secretHash, nonce } = stored
    const settings = addImpliedSettings(stored.settings)
    const { name } = settings
    if (settings.oscillator === true)
      return void this.#inputs.set(name, { secretHash, disconnect: await this.#attach(settings, isNew) })
    const signal: NamedSignal = new NamedSignal(settings, {
      learned: new Learned(stored.facts, () => this.#saveFacts(signal, stored)),
      meshTime: this.#node.meshTime,
      now: () => performance.now(),
      isNew,
      isOld: nonce === undefined,
      onSlot: (slot, finding) => this.#announce(name, slot, finding),
      onDisturbance: (disturbance) => this.#onDisturbance?.(name, disturbance),
    })
    signal.readingWriter = await readingWriterOf(this.#node, settings)
    const { coherence } = this.#node
    // The configuration may have changed since the signal was added, and it takes precedence.
    if (settings.chain === true && coherence.feed === undefined && coherence.hasTransducers)
      signal.chain = feedChain(coherence, signal)
    const owner = [this.#node.membership.self.peerId, nonce ?? []].flat().join(' ')
    const open = () => connect(signal, owner)
    const hasInput = (settings.serial ?? settings.mqtt ?? settings.pmu) !== undefined
    const waited = hasInput ? this.#node.meshTime.waiting?.() : undefined
    const close = waited === undefined ? await open() : connectAfter(waited, signal, open)
    this.own.set(name, signal)
    const detach = await this.#attach(settings, isNew)
    const disconnect = (): void => {
      close?.()
      detach()
    }
    this.#inputs.set(name, { secretHash, disconnect, onRemoved: () => endSession(signal, owner) })
  }

  #saveFacts(signal: NamedSignal, stored: Stored): Promise<void> {
    const { name } = stored.settings
    return this.#changes.run(async () => {
      const { facts } = signal.learned
      if (this.own.get(name) !== signal || stored.facts === facts) return
      await this.#store.put(name, Buffer.from(JSON.stringify({ ...stored, facts })))
      stored.facts = facts
    })
  }

  #announce(signal: string, slot: Slot, finding?: Finding): void {
    const series = this.own.get(signal)?.series
    if (series === undefined) return
    const { omega, slotUs } = series
    this.#onSlot({ signal, peerId: this.#node.membership.self.peerId, isOwn: true, omega, slotUs, slot, finding })
  }
}

function newSecret(): string {
  return `${SECRET_PREFIX}${randomBytes(24).toString('base64url')}`
}

/** A new address or password of the broker is no reason to read another sensor. */
function hasOnlyMoved({ mqtt: from }: SignalSettings, { mqtt: to }: SignalSettings): boolean {
  return from !== undefined && to !== undefined && from !== to && brokerOf(from).topic === brokerOf(to).topic
}

/** Returns what a signal's session at its broker depends on. */
function sessionOf({ mqtt, keepS, timeField, times }: SignalSettings): unknown[] {
  const { url, topic } = mqtt === undefined ? {} : brokerOf(mqtt)
  return [url, topic, keepS === undefined, timeField === undefined, times === 'count']
}

/** @returns a function that closes the signal's input, unless its readings are pushed */
async function connect(signal: NamedSignal, owner: string): Promise<(() => void) | undefined> {
  if (signal.settings.serial !== undefined) return (await import('./inputs/serial.ts')).readSerial(signal)
  if (signal.settings.pmu !== undefined) return (await import('./inputs/pmu/connection.ts')).readPmu(signal)
  return signal.settings.mqtt === undefined ? undefined : subscribe(signal, owner)
}

/** Opens an input when the wait after a crash has ended. A broker keeps the messages of a session meanwhile. */
function connectAfter(waited: Promise<void>, signal: NamedSignal, open: () => ReturnType<typeof connect>): () => void {
  let isClosed = false
  signal.connectionProblem = 'this node has crashed, and waits until it knows mesh time'
  const opened = waited
    .then(() => {
      signal.connectionProblem = undefined
      return isClosed ? undefined : open()
    })
    .catch((error: unknown) => void (signal.connectionProblem = messageOf(error)))
  return () => {
    isClosed = true
    void opened.then((close) => close?.())
  }
}

export function noSignal(message: string): CodedError {
  return new CodedError('E_NO_SIGNAL', message, { hint: `${kairos('signal ls')} lists the signals` })
}
