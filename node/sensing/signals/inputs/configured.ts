import { hash } from 'node:crypto'
import { messageOf } from '../../../../protocols/shared/errors.ts'
import { DEFAULT_SIGNAL } from '../../../../protocols/signals/index.ts'
import { errorBody } from '../../../base/host/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Log } from '../../../base/telemetry/log.ts'
import { sampleShapeOf, signalConfig, type Feed } from '../../coherence/index.ts'
import { createIngest, pipeHeader, type IngestDeps, type IngestEvent } from '../../inputs/index.ts'
import { AliasCheck, kernelSource, keyedReference, type Sample } from '../../phase/index.ts'

/** A stream of garbage must not flood the log or the events, so it gets this many messages of each kind. */
const MAX_TOLD = 10

/** Reads the section `signal` of the configuration. If that input ends or fails, the node says so and keeps running. */
export class ConfiguredInput {
  readonly #node: NodeContext
  readonly #log: Log
  readonly #abort = new AbortController()
  readonly #told = new Set<string>()
  #aliases: AliasCheck | undefined
  #done: Promise<void> = Promise.resolve()

  constructor(node: NodeContext) {
    this.#node = node
    this.#log = node.log.forComponent('kairos:coherence')
  }

  /** Whether the wave is so far from its nominal frequency that its blocks show another one. */
  get isAliased(): boolean {
    return this.#aliases?.isAliased === true
  }

  /** Feeds the chain, and hands the samples that count to `take`. */
  start(take: (samples: readonly Sample[]) => void, stdin?: IngestDeps['stdin']): void {
    const [{ config, coherence }, feed] = [this.#node, describeFeed(this.#node)]
    if (config.signal.block !== undefined) this.#aliases = new AliasCheck(feed.omega, config.signal.block)
    coherence.attach({ ...feed, confirms: (frequencyHz) => this.#aliases?.confirms(frequencyHz) })
    this.#done = this.#read(take, stdin).catch((error: unknown) => this.#fail(error))
  }

  stop(): Promise<void> {
    this.#abort.abort()
    return this.#done
  }

  async #read(take: (samples: readonly Sample[]) => void, stdin: IngestDeps['stdin']): Promise<void> {
    const { config, coherence, meshTime, paths } = this.#node
    const warnOfHeader = (error: unknown): void =>
      this.#log.warn('the header of the signal was not saved for a restart', { reason: messageOf(error) })
    const batches = createIngest(signalConfig(config), {
      signal: this.#abort.signal,
      kernels: this.#loadKernels(),
      header:
        config.signal.source === 'stdin' && stdin === undefined ? pipeHeader(paths.root, warnOfHeader) : undefined,
      // A keyed reference is numbered by the sensor's own times, so they must stay as they are.
      meshTime: config.signal.reference === 'keyed' ? undefined : meshTime,
      ...(stdin && { stdin }),
      onEvent: (event) => this.#note(event),
      onReadings: (all) => this.#aliases?.takeReadings(all),
    })
    for await (const batch of batches) {
      this.#aliases?.takeBlocks(batch)
      take(coherence.advance(batch))
    }
    coherence.signal.state = 'ended'
  }

  #loadKernels(): ReturnType<typeof kernelSource> {
    return kernelSource(({ kind, engine, cause }) => {
      this.#log.warn('the wasm kernels failed; falling back to TypeScript', { kind, engine, reason: messageOf(cause) })
      this.#node.countKernelFault(kind)
    })
  }

  #note(event: IngestEvent): void {
    const { coherence, events } = this.#node
    if (event.type === 'dropped') coherence.dropped.note(event.text)
    if ('text' in event) return this.#noteText(event)
    if (event.type === 'loop') coherence.signal.passes = event.pass
    if (event.type !== 'bad-sample') return events.publish('signal', { ...event })
    if (++coherence.signal.badSamples > MAX_TOLD) return
    const { error } = errorBody(event.error)
    this.#log.warn('bad sample taken as invalid', { line: event.line, reason: error.message })
    events.publish('signal', { type: 'bad-sample', line: event.line, error })
  }

  /** Logs each text only once, because a looping recording repeats its messages. */
  #noteText({ type, text }: Extract<IngestEvent, { text: string }>): void {
    if (this.#told.has(text) || this.#told.size >= MAX_TOLD) return
    this.#told.add(text)
    if (type === 'input') this.#log.info('reads the signal', { input: text })
    else this.#log.warn('the signal may mislead', { reason: text })
  }

  #fail(cause: unknown): void {
    const { error } = errorBody(cause)
    Object.assign(this.#node.coherence.signal, { state: 'failed', error })
    this.#log.error('the signal failed; the node keeps running', { ...error })
    this.#node.events.publish('signal', { type: 'failed', error })
  }
}

function describeFeed({ config, membership }: NodeContext): Feed {
  const source = signalConfig(config)
  const key = config.signal.reference === 'keyed' ? config.signal.key : undefined
  const reference = key === undefined ? undefined : keyedReference(Buffer.from(key, 'hex'), membership.self.peerId)
  const speed = source.source === 'stdin' ? 1 : source.speed === 'max' ? Infinity : (source.speed ?? 1)
  const shape = sampleShapeOf(source)
  // A recording or a synthetic signal begins again with each start, and must not be counted twice.
  const identity = source.source === 'stdin' ? hash('sha256', JSON.stringify([source, key])) : undefined
  return { ...shape, name: DEFAULT_SIGNAL, reference, identity, speed, pauseS: (shape.step ?? 0) / speed }
}
