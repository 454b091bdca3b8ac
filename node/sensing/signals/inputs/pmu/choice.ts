import { CodedError } from '../../../../../protocols/shared/errors.ts'
import type { Source } from '../binding.ts'
import type { SignalSettings } from '../../routes.ts'
import type { Channel, Configuration, Station } from './frames.ts'

/** With fewer frames a second, two frequencies in the band of the mains would give the same phases. */
const MIN_RATE_HZ = 10
const MAX_LISTED = 20

export interface Choice {
  station: Station
  channel: Channel
  source: Source
}

/**
 * Finds the phasor that a signal reads. By default that is the first voltage of the first station.
 *
 * @param known - what the signal has read so far, to which it keeps whatever a new configuration says
 * @throws {CodedError} E_INVALID_INPUT
 */
export function choosePhasor({ stations, rateHz }: Configuration, settings: SignalSettings, known?: Source): Choice {
  const ids = stations.map(({ id }) => id)
  const wanted = settings.station ?? known?.series
  const station = wanted === undefined ? stations[0]! : findNamed('station', stations, ids, wanted)
  const { channels, nominalHz } = station
  const numbers = channels.map((_, at) => at + 1)
  const channel =
    settings.channel === undefined
      ? (channels.find(({ name, isVoltage }) => isVoltage && name === known?.field) ??
        channels.find(({ isVoltage }) => isVoltage))
      : findNamed('channel', channels, numbers, settings.channel)
  if (channel === undefined)
    refuse(`the station ${station.name} sends no voltage`, 'give --channel or another --station')
  if ((settings.rhythmHz ?? nominalHz) !== nominalHz)
    refuse(`the PMU measures a grid of ${nominalHz} Hz`, `give --rhythm ${nominalHz}Hz`)
  if (rateHz < MIN_RATE_HZ)
    refuse(`the PMU sends fewer than ${MIN_RATE_HZ} frames a second`, 'raise its reporting rate')
  const isNamed = station.name !== '' && filterByName(stations, station.name).length === 1
  const series = isNamed ? station.name : String(station.id)
  if (known !== undefined && (channel.name !== known.field || ![series, String(station.id)].includes(known.series)))
    refuse(
      `the PMU no longer sends the channel ${known.field} of ${known.series} there`,
      'choose again with --station and --channel',
    )
  return { station, channel, source: { series, field: channel.name } }
}

function filterByName<T extends { name: string }>(all: readonly T[], wanted: string): T[] {
  return all.filter(({ name }) => name.toLowerCase() === wanted.trim().toLowerCase())
}

function findNamed<T extends { name: string }>(kind: string, all: T[], numbers: number[], wanted: string): T {
  const named = filterByName(all, wanted)
  const found = named.length > 0 ? named : all.filter((_, at) => String(numbers[at]) === wanted)
  if (found.length === 1) return found[0]!
  const listed = all.slice(0, MAX_LISTED).map(({ name }, at) => `${numbers[at]} ${name}`)
  return refuse(
    `the PMU has ${found.length === 0 ? 'no' : 'more than one'} ${kind} ${wanted}`,
    `give --${kind} a number or a name: ${listed.join(', ')}${all.length > MAX_LISTED ? ', …' : ''}`,
  )
}

function refuse(message: string, hint: string): never {
  throw new CodedError('E_INVALID_INPUT', message, { hint })
}
