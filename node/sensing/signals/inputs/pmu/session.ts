import type { Source } from '../binding.ts'
import type { SignalSettings } from '../../routes.ts'
import { choosePhasor, type Choice } from './choice.ts'
import {
  announcesChange,
  COMMAND,
  decodeConfiguration,
  decodePhasor,
  findFlaggedFault,
  FRAME,
  Framer,
  isOffUtc,
  type Configuration,
  type Frame,
} from './frames.ts'

/** At most this many data frames wait for a configuration. */
const MAX_HELD_FRAMES = 240

/** What a chunk of the stream has brought, and the commands with which to answer it. */
export interface Received {
  batch: { values: number[]; times: number[]; magnitudes: number[]; isClockFree?: true }
  problems: string[]
  commands: Set<number>
  /** A data frame has matched the configuration, whatever its flags say. */
  hasData: boolean
}

/**
 * One connection to a PMU, without its socket. The driver begins by asking for the configuration.
 *
 * Data frames do not describe themselves. A device of 2005 raises a flag after a change of its configuration, and one of
 * 2011 lowers that flag at the change. So after either edge, frames are held until the device has sent its configuration
 * again, and they are read only if that is still the same.
 */
export class PmuSession {
  streamId: number
  choice: Choice | undefined
  readonly #settings: SignalSettings
  readonly #known: Source | undefined
  readonly #framer = new Framer()
  #configuration: (Configuration & { body: Buffer }) | undefined
  #held: Frame[] | undefined
  #isFlagged: boolean | undefined
  #askedSecond = 0

  constructor(settings: SignalSettings, known?: Source) {
    this.#settings = settings
    this.#known = known
    this.streamId = settings.pmuId ?? 1
  }

  get isHolding(): boolean {
    return this.#held !== undefined
  }

  /** @throws {CodedError} E_INVALID_INPUT for a configuration that the signal cannot use */
  receive(chunk: Uint8Array): Received {
    const batch = { values: [], times: [], magnitudes: [] }
    const received: Received = { batch, problems: [], commands: new Set(), hasData: false }
    for (const frame of this.#framer.push(chunk)) {
      if (typeof frame === 'string') received.problems.push(frame)
      else if (frame.streamId !== this.streamId && (this.choice ?? this.#settings.pmuId) !== undefined)
        received.problems.push(`a frame belongs to the stream ${frame.streamId}, and not to ${this.streamId}`)
      else if (frame.type === FRAME.configuration) this.#configure(frame, received)
      else if (frame.type === FRAME.data) this.#takeData(frame, received)
    }
    return received
  }

  #configure({ body, streamId }: Frame, received: Received): void {
    const held = this.#held ?? []
    this.#held = undefined
    if (this.#configuration?.body.equals(body) === true) {
      for (const frame of held) this.#read(frame, received)
      return
    }
    this.#configuration = { ...decodeConfiguration(body), body }
    this.choice = choosePhasor(this.#configuration, this.#settings, this.choice?.source ?? this.#known)
    this.streamId = streamId
    received.commands.add(COMMAND.start)
  }

  #takeData(frame: Frame, received: Received): void {
    const configuration = this.#configuration
    if (configuration === undefined) {
      // A device that sends without being asked reveals its id.
      if (frame.streamId !== this.streamId) received.commands.add(COMMAND.sendConfiguration)
      this.streamId = frame.streamId
      return
    }
    const fits = frame.body.length === configuration.dataBytes
    const isFlagged = fits ? announcesChange(frame, configuration) : this.#isFlagged
    const isInDoubt = !fits || isFlagged !== (this.#isFlagged ?? isFlagged)
    // A second change can happen while the flag is still raised.
    if (this.#held === undefined && (isInDoubt || (isFlagged && frame.second !== this.#askedSecond))) {
      this.#askedSecond = frame.second
      received.commands.add(COMMAND.sendConfiguration)
    }
    if (this.#held === undefined) this.#isFlagged = isFlagged
    if (isInDoubt) this.#held ??= []
    if (this.#held === undefined) this.#read(frame, received)
    else if (this.#held.length < MAX_HELD_FRAMES) this.#held.push(frame)
  }

  #read(frame: Frame, received: Received): void {
    const [{ dataBytes, timeBase }, { station, channel }] = [this.#configuration!, this.choice!]
    const { batch, problems } = received
    if (frame.body.length !== dataBytes || frame.fraction > timeBase)
      return void problems.push('a data frame does not match the PMU’s configuration')
    received.hasData = true
    const needsUtc = (this.#settings.times ?? 'utc') === 'utc'
    const fault = findFlaggedFault(frame, station, needsUtc)
    const phasor = decodePhasor(frame.body, station, channel)
    if (fault !== undefined || phasor === undefined)
      return void problems.push(fault ?? 'the PMU marks a phasor as absent')
    if (needsUtc && isOffUtc(frame, station)) batch.isClockFree = true
    const time = frame.second + frame.fraction / timeBase
    // The angle is measured against a cosine of the nominal frequency, which peaks at each whole second.
    const turns = phasor.angle / (2 * Math.PI) + station.nominalHz * (time - frame.second)
    batch.values.push(2 * Math.PI * (turns - Math.round(turns)))
    batch.times.push(time)
    batch.magnitudes.push(Math.SQRT2 * phasor.magnitude)
  }
}
