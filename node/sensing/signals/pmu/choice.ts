import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Source } from '../binding.ts'
import type { SignalSettings } from '../routes.ts'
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
 * @param known - what the signal has read so far, to which it keeps when a new configuration has another order
 * @throws {CodedError} E_INVALID_INPUT
 */
export function choosePhasor({ stations, rateHz }: Configuration, settings: SignalSettings, known?: Source): Choice {
  // A lone station may be renamed, but another station of a concentrator is another place.
  const isShared = stations.length > 1 || known?.isShared === true
  const ids = stations.map(({ id }) => id)
  const wanted = settings.station ?? (isShared ? known?.series : undefined)
  const station = wanted === undefined ? stations[0]! : findNamed('station', stations, ids, wanted)
  const { channels, nominalHz } = station
  const voltages = channels.filter(({ isVoltage }) => isVoltage)
  const numbers = channels.map((_, at) => at + 1)
  const channel =
    settings.channel === undefined
      ? chooseVoltage(voltages, known)
      : findNamed('channel', channels, numbers, settings.channel)
  if (channel === undefined)
    refuse(`the station ${station.name} sends no voltage`, 'give --channel or another --station')
  if ((settings.rhythmHz ?? nominalHz) !== nominalHz)
    refuse(`the PMU measures a grid of ${nominalHz} Hz`, `give --rhythm ${nominalHz}Hz`)
  if (rateHz < MIN_RATE_HZ)
    refuse(`the PMU sends fewer than ${MIN_RATE_HZ} frames a second`, 'raise its reporting rate')
  const isNamed = station.name !== '' && filterByName(stations, station.name).length === 1
  const series = isNamed ? station.name : String(station.id)
  const names = voltages.slice(0, MAX_LISTED).map(({ name }) => name)
  return { station, channel, source: { series, field: channel.name, voltages: names, ...(isShared && { isShared }) } }
}

/** A channel may be renamed, but a move to another phase would be signed as a jump. */
function chooseVoltage(voltages: Channel[], known: Source | undefined): Channel | undefined {
  const channel = voltages.find(({ name }) => name === known?.field) ?? voltages[0]
  if (channel !== undefined && channel.name !== known?.field && known?.voltages?.includes(channel.name))
    refuse(`the PMU no longer sends the channel ${known.field}`, 'choose another with --channel')
  return channel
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
