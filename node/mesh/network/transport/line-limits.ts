import type { Multiaddr } from '@multiformats/multiaddr'
import { humanSize } from '../../../base/cli/text.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'
import { hostOf, type AddressRanges } from '../addresses/address-range.ts'
import { readOwnLinks } from '../addresses/interfaces.ts'
import { RateLimit } from './rate-limit.ts'

const LINKS_LAST_MS = 5000

export type Direction = 'upload' | 'download'

/** The keys of the section `network` that can change while the node runs. */
export interface LineSettings {
  upload_rate_bytes?: number | undefined
  download_rate_bytes?: number | undefined
  rate_spares_lan?: boolean | undefined
  /** Spans of local time such as `08:00-23:00`. Without any, the limits hold all day. */
  rate_hours?: string[] | undefined
}

/** Decides which limit holds for the blocks on a connection now. */
export class LineLimits {
  readonly upload = new RateLimit()
  readonly download = new RateLimit()
  #settings: LineSettings = {}
  #links: { ranges: AddressRanges; readAt: number } | undefined

  constructor(settings: LineSettings = {}) {
    this.change(settings)
  }

  change(some: LineSettings): void {
    this.#settings = { ...this.#settings, ...some }
    this.upload.bytesPerSecond = this.#settings.upload_rate_bytes ?? 0
    this.download.bytesPerSecond = this.#settings.download_rate_bytes ?? 0
  }

  /** @param findAddress - returns the address of the other end, and is called only if that matters */
  find(direction: Direction, findAddress: () => Multiaddr | undefined): RateLimit | undefined {
    const { rate_spares_lan: sparesLan, rate_hours: hours = [] } = this.#settings
    if (this[direction].bytesPerSecond === 0 || (hours.length > 0 && !hours.some(isNow))) return undefined
    const address = sparesLan ? findAddress() : undefined
    return address && this.#isOnLink(hostOf(address) ?? '') ? undefined : this[direction]
  }

  #isOnLink(host: string): boolean {
    if (this.#links === undefined || Math.abs(machineTime() - this.#links.readAt) > LINKS_LAST_MS)
      this.#links = { ranges: readOwnLinks(), readAt: machineTime() }
    return this.#links.ranges.has(host)
  }

  /** Returns a sentence for each limit that has just held a transfer back. */
  describe(): string[] {
    return (['upload', 'download'] as const)
      .filter((direction) => this[direction].isHoldingBack)
      .map((one) => `network.${one}_rate_bytes limits ${one}s to ${humanSize(this[one].bytesPerSecond)} a second`)
  }
}

/** A span whose end is not after its start goes past midnight. */
function isNow(span: string): boolean {
  const [from = '', to = ''] = span.split('-')
  const now = new Date(machineTime()).toTimeString().slice(0, 5)
  return from < to ? from <= now && now < to : from <= now || now < to
}
