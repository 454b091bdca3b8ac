import { ApiError } from '../../api.ts'
import { BeatClock, measurementIn } from './beats.ts'
import { t } from '../../words.ts'

/** Why no beats come from a strap that was chosen: out of reach, lying loose, or of a kind that tells only the pulse. */
export type Silence = 'gone' | 'loose' | 'mute'

export interface StrapEvents {
  /** A heart beat: when it was, in ms of `performance.now()`, and how long after the one before, in ms. */
  beat(at: number, interval: number): void
  /** Called with undefined as soon as beats arrive again. */
  silence(why: Silence | undefined): void
}

/** The part of Web Bluetooth that is used here. TypeScript does not declare it. */
interface Bluetooth {
  requestDevice(options: { filters: { services: string[] }[] }): Promise<BluetoothDevice>
}
interface BluetoothDevice extends EventTarget {
  name?: string
  gatt: {
    connect(): Promise<{ getPrimaryService(name: string): Promise<BluetoothService> }>
    disconnect(): void
  }
}
interface BluetoothService {
  getCharacteristic(name: string): Promise<Characteristic>
}
interface Characteristic extends EventTarget {
  value?: DataView
  startNotifications(): Promise<unknown>
}

const AGAIN_MS = 2000
/** Straps send about one measurement a second, and some are without a beat where the pulse is slow. */
const MUTE_AFTER = 10

/** A connected heart-rate strap. It is reconnected after it goes out of reach. */
export class Strap {
  readonly name: string
  readonly #device: BluetoothDevice
  readonly #events: StrapEvents
  readonly #clock = new BeatClock()
  #isClosed = false
  /** The number of consecutive measurements without a beat. */
  #empty = 0
  #silence: Silence | undefined

  private constructor(device: BluetoothDevice, events: StrapEvents) {
    this.name = device.name ?? t('Heart-rate strap')
    this.#device = device
    this.#events = events
  }

  /**
   * Asks the person for a strap and listens to it.
   *
   * @throws {ApiError} in words for people, also where the browser cannot do it or the person does not want it
   */
  static async open(events: StrapEvents): Promise<Strap> {
    const { bluetooth } = navigator as { bluetooth?: Bluetooth }
    if (bluetooth === undefined) throw cannot()
    let strap: Strap | undefined
    try {
      strap = new Strap(await bluetooth.requestDevice({ filters: [{ services: ['heart_rate'] }] }), events)
      await strap.#listen()
      strap.#device.addEventListener('gattserverdisconnected', strap.#lookAgain)
      return strap
    } catch (error) {
      strap?.close()
      throw refusal(error as Error)
    }
  }

  close(): void {
    this.#isClosed = true
    this.#device.removeEventListener('gattserverdisconnected', this.#lookAgain)
    this.#device.gatt.disconnect()
  }

  async #listen(): Promise<true> {
    const service = await (await this.#device.gatt.connect()).getPrimaryService('heart_rate')
    const measurement = await service.getCharacteristic('heart_rate_measurement')
    measurement.addEventListener('characteristicvaluechanged', this.#hear)
    await measurement.startNotifications()
    return true
  }

  readonly #hear = ({ target }: Event): void => {
    const { intervals, isLoose } = measurementIn((target as Characteristic).value!)
    this.#empty = intervals.length > 0 ? 0 : this.#empty + 1
    if (this.#empty === 0) this.#tell(undefined)
    else if (isLoose) this.#tell('loose')
    else if (this.#empty >= MUTE_AFTER) this.#tell('mute')
    for (const { at, interval } of this.#clock.take(performance.now(), intervals)) this.#events.beat(at, interval)
  }

  /** The user has already chosen this strap, so the browser reconnects without asking. */
  readonly #lookAgain = async (): Promise<void> => {
    this.#device.removeEventListener('gattserverdisconnected', this.#lookAgain)
    this.#tell('gone')
    while (!(await this.#listen().catch(() => false))) {
      await new Promise((resolve) => setTimeout(resolve, AGAIN_MS))
      if (this.#isClosed) return
    }
    if (this.#isClosed) this.#device.gatt.disconnect()
    else this.#device.addEventListener('gattserverdisconnected', this.#lookAgain)
  }

  #tell(silence: Silence | undefined): void {
    if (silence === this.#silence) return
    this.#silence = silence
    this.#events.silence(silence)
  }
}

const fault = (message: string, hint: string): ApiError => new ApiError('E_INTERNAL', message, hint)

/** Explains to the user why no beats arrive. */
export function explained(silence: Silence): ApiError {
  switch (silence) {
    case 'gone':
      return fault(
        t('The connection to the strap was lost.'),
        t('The session continues while the page reconnects; check that the strap is worn and in range'),
      )
    case 'loose':
      return fault(t('The strap has no skin contact.'), t('Wet its electrodes, and wear it tighter'))
    case 'mute':
      return fault(
        t('This strap reports the pulse, but not the intervals between beats, which are needed here.'),
        t('Use another strap, or taps'),
      )
  }
}

function cannot(): ApiError {
  if (!isSecureContext)
    return fault(
      t('Browsers allow Bluetooth only to pages that come over TLS or from this machine.'),
      t('Open the page by https, or through `ssh -L`'),
    )
  const isChromium = 'userAgentData' in navigator
  return fault(
    t('This browser does not support Bluetooth.'),
    isChromium
      ? t('On Linux, switch it on at chrome://flags/#enable-web-bluetooth; or choose another source')
      : t('Use Chrome or Edge, or choose another source'),
  )
}

function refusal({ name, message }: Error): ApiError {
  const again = t('Wear the strap, with its electrodes wet, and see that no other program is connected to it')
  if (name === 'NotFoundError') return fault(t('No strap was chosen.'), again)
  if (name === 'NotAllowedError' || name === 'SecurityError')
    return fault(t('The browser was not allowed to use Bluetooth.'), t('Allow it in its settings'))
  return fault(t('The strap could not be read: {0}', message), again)
}
