import { fileURLToPath } from 'node:url'
import type { StatusDocument } from '../../node/app/start/operations.ts'
import type { PinStatusDocument } from '../../node/files/pins/schemas.ts'
import { messageOf } from '../../protocols/shared/errors.ts'
import { rest } from '../../protocols/shared/pause.ts'
import { kairos } from './cli.ts'
import { askNode, documentAt } from './client.ts'
import { listGlyphs, pinGlyphs } from './glyphs.ts'
import { SIGNAL } from './plan.ts'
import type { PlacedNode } from './prepare.ts'
import { RECORDING } from './replay.ts'
import { say } from './say.ts'

const PIN = 'weather.csv'
const SHARED_PIN = 'sources.md'
const SOURCES = fileURLToPath(new URL('../recording/PROVENANCE.md', import.meta.url))
const LOOK_MS = 1000
/** A busy cell may refuse a change, so each step is tried this often. */
const TRIES = 20

/** Something that has happened in the mesh, and the command that shows it. It has no command while it is awaited. */
export interface Sight {
  text: string
  command?: string
}

type Topic = 'lock' | 'dissent' | 'pin' | 'share' | 'glyph' | 'memory'

/** What a visitor should see in the first minute. Each sight is told only after the node has confirmed it. */
export class Story {
  readonly sights: Record<Topic, Sight> = {
    lock: { text: 'No epoch has signed a lock yet.' },
    dissent: { text: 'No epoch has named a dissenter yet.' },
    pin: { text: 'The recording is being pinned.' },
    share: { text: 'Nothing is shared yet.' },
    glyph: { text: 'The glyphs are being pinned.' },
    memory: { text: 'A memory snapshot follows the lock.' },
  }
  readonly #node: PlacedNode
  readonly #stop: AbortSignal
  readonly #onSight: (sight: Sight) => void

  constructor(node: PlacedNode, stop: AbortSignal, onSight: (sight: Sight) => void) {
    this.#onSight = onSight
    this.#node = node
    this.#stop = stop
  }

  /** Pins the recording and the glyphs, and shares one more pin with the reader's cell. It never rejects. */
  async pin(reader: PlacedNode): Promise<void> {
    await this.#tell('pin', () => this.#pinRecording())
    await this.#tell('share', () => this.#shareSources(reader))
    let adding = Promise.resolve()
    await this.#tell('glyph', () => this.#seeGlyph((adding = pinGlyphs(this.#node, this.#stop))))
    await adding.catch((error: unknown) => this.#stop.aborted || say(`a glyph is not pinned: ${messageOf(error)}`))
  }

  /** Waits for the signed lock, takes a snapshot of it, and waits for the dissenter. It never rejects. */
  async witness(): Promise<void> {
    await this.#tell('lock', () => this.#until('status', lockIn))
    await Promise.all([
      this.#tell('memory', () => this.#takeSnapshot()),
      this.#tell('dissent', () => this.#until('status', dissentIn)),
    ])
  }

  async #tell(topic: Topic, see: () => Promise<Sight>): Promise<void> {
    for (let tries = 0; tries < TRIES && !this.#stop.aborted; tries++) {
      try {
        return this.#onSight((this.sights[topic] = await see()))
      } catch (error) {
        if (this.#stop.aborted) return
        this.#onSight((this.sights[topic] = { text: `No ${topic} so far: ${messageOf(error).split('\n')[0]}` }))
        await rest(LOOK_MS, this.#stop)
      }
    }
  }

  async #until<T>(route: string, see: (document: T) => Sight | undefined): Promise<Sight> {
    for (; ; await rest(LOOK_MS, this.#stop)) {
      this.#stop.throwIfAborted()
      const document = await documentAt<T>(this.#node.path, route)
      const sight = document === undefined ? undefined : see(document)
      if (sight !== undefined) return sight
    }
  }

  #kairos(...args: string[]): Promise<string> {
    return kairos(this.#node.path, args, this.#stop)
  }

  async #pinRecording(): Promise<Sight> {
    await this.#kairos('add', '-Q', RECORDING, '--pin', '--name', PIN, '--wait')
    const { pinned } = JSON.parse(await this.#kairos('pin', 'status', PIN, '--json')) as PinStatusDocument
    return {
      text: `${PIN} is private, with ${pinned === 1 ? 'one copy' : `${pinned} copies`}.`,
      command: `pin status ${PIN}`,
    }
  }

  async #shareSources({ path, cell }: PlacedNode): Promise<Sight> {
    const cid = await this.#kairos('add', '-Q', SOURCES, '--name', SHARED_PIN, '--share', cell, '--wait')
    // In containers, a command would reach only this story's own node.
    await askNode(path, `cat?path=${cid.trim()}`, undefined, { signal: this.#stop })
    return { text: `${SHARED_PIN} is shared, and ${cell} has read it.`, command: 'share ls' }
  }

  /** On a busy machine, twelve glyphs take a while, so the first one is told as soon as it is pinned. */
  async #seeGlyph(adding: Promise<void>): Promise<Sight> {
    let isOver = false
    const ended = adding.catch(() => undefined).then(() => (isOver = true))
    for (; ; await Promise.race([ended, rest(LOOK_MS, this.#stop)])) {
      const [wasOver, names] = [isOver, await listGlyphs(this.#node, this.#stop)]
      if (names.includes('Box')) return { text: 'The glyph Box is signed and pinned.', command: 'glyph show box' }
      if (wasOver) return adding.then(() => ({ text: 'The cell keeps glyphs of its own.', command: 'glyph ls' }))
    }
  }

  async #takeSnapshot(): Promise<Sight> {
    const { cid } = JSON.parse(await this.#kairos('memory', 'snapshot', '--json')) as { cid: string }
    return { text: 'A memory snapshot keeps that moment.', command: `memory ${cid}` }
  }
}

/** The epochs of an earlier run do not count, so the node's own signal must be locked too. */
function lockIn({ chain, coherence, global }: StatusDocument): Sight | undefined {
  if (chain.collapsed !== true || coherence?.collapsed !== true || !global?.collapsed) return undefined
  return { text: `Epoch ${chain.height} has signed the lock.`, command: `epoch show ${chain.height}` }
}

/** A site may dissent for a moment on a busy machine, but only the fast one keeps slipping. */
function dissentIn({ chain: { dissent, height } }: StatusDocument): Sight | undefined {
  const island = dissent?.named.find(({ isIsland }) => isIsland)
  return island && { text: `Epoch ${height} names the dissenter ${island.name}.`, command: `signal ${SIGNAL}` }
}
