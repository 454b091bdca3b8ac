import { CodedError } from '../../../protocols/shared/errors.ts'

const DAY_S = 86_400
const OFFSET = /^(?:utc|gmt)?([+-])(\d{1,2})(?::?(\d\d))?(?::(\d\d))?$/i
/** Hours ahead of UTC. Abbreviations with several meanings, such as CST, IST and BST, are left out. */
const ABBREVIATIONS = new Map(
  [
    { Z: 0, UTC: 0, GMT: 0, WET: 0, WEST: 1, CET: 1, CEST: 2, MEZ: 1, MESZ: 2, EET: 2, EEST: 3, MSK: 3, JST: 9 },
    { EST: -5, EDT: -4, CDT: -5, MST: -7, MDT: -6, PST: -8, PDT: -7, AEST: 10, AEDT: 11, NZST: 12, NZDT: 13 },
  ].flatMap((zones) => Object.entries(zones)),
)

/** @returns the seconds ahead of UTC that `+01:00`, `GMT-5` or `CEST` stands for */
export function offsetOf(text: string): number | undefined {
  const [, sign, hours, minutes = 0, seconds = 0] = OFFSET.exec(text) ?? []
  if (sign !== undefined)
    return (sign === '-' ? -1 : 1) * (3600 * Number(hours) + 60 * Number(minutes) + Number(seconds))
  const known = ABBREVIATIONS.get(text.toUpperCase())
  return known === undefined ? undefined : 3600 * known
}

/** Converts the local times of one time zone to Unix time. */
export class Zone {
  /** Returns the seconds by which the zone is ahead of UTC at a Unix time. */
  readonly offsetAt: (time: number) => number
  /** The offsets before and after the day that was converted last. */
  #around = { day: NaN, offsets: [0] }

  /** @throws CodedError E_INVALID_INPUT unless `name` is like `Europe/Berlin` or `+01:00` */
  constructor(name: string) {
    const fixed = OFFSET.test(name) ? offsetOf(name) : undefined
    this.offsetAt = fixed === undefined ? offsetsOf(name) : () => fixed
  }

  /**
   * @param wall - a local time in seconds, counted as if it were UTC
   * @returns one Unix time, or two in ascending order for the hour that occurs twice
   */
  timesOf(wall: number): number[] {
    const day = Math.floor(wall / DAY_S)
    if (day !== this.#around.day)
      this.#around = { day, offsets: [...new Set([day - 1, day + 2].map((one) => this.offsetAt(one * DAY_S)))] }
    const { offsets } = this.#around
    const valid = offsets.length === 1 ? [] : offsets.filter((offset) => this.offsetAt(wall - offset) === offset)
    // A time in the hour that was skipped comes from a clock that has not been changed yet.
    return (valid.length > 0 ? valid : offsets.slice(0, 1)).map((offset) => wall - offset)
  }
}

function offsetsOf(timeZone: string): (time: number) => number {
  try {
    const format = new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' })
    return (time) => offsetOf(format.formatToParts(1000 * time).find(({ type }) => type === 'timeZoneName')!.value)!
  } catch (cause) {
    throw new CodedError('E_INVALID_INPUT', `there is no time zone ${JSON.stringify(timeZone)}`, {
      hint: 'give a name such as Europe/Berlin or UTC, or an offset such as +01:00',
      cause,
    })
  }
}
