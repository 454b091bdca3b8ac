import { mulberry32 } from '../../../node/sensing/inputs/ingest/index.ts'
import type { Stage } from '../../helpers/processes.ts'
import { NEVER, siteAndCell } from '../../helpers/sensing/site-and-cell.ts'
import { heldAgainst, inTurns, median, type Figure } from '../figure.ts'
import type { Influxdb } from './influxdb.ts'
import { ask, durableIngest, push, timed } from './readings.ts'

const SERIES = 300
const DAY_MS = 86_400_000
const DAYS = 3
/** Each day costs the same pins and bytes, and several seconds to simulate. */
export const SIMULATED_DAYS = Number(process.env['BENCH_SERIES_DAYS'] ?? 31)
const LINES_A_PUSH = 5000
const START_MS = (Math.floor(Date.now() / DAY_MS) - DAYS - 1) * DAY_MS

/** Returns one hour of each sensor: a temperature with two decimals, once a minute, at a second of the sensor's own. */
function hourOf(hour: number) {
  const random = mulberry32(hour + 1)
  return Array.from({ length: SERIES }, (_, room) => {
    const minutes = Float64Array.from({ length: 60 }, (__, at) => 60 * hour + at)
    const heatAt = (minute: number): number => 15 + room / 30 - 3 * Math.cos(minute / 229 + room) + 0.1 * random()
    return {
      timesUs: minutes.map((minute) => 1000 * (START_MS + 60_000 * minute + 1000 * (room % 60))),
      values: minutes.map((minute) => Math.round(100 * heatAt(minute)) / 100),
    }
  })
}

function pushes(): string[] {
  const lines = Array.from({ length: 24 * DAYS }, (_, hour) => hourOf(hour)).flatMap((rooms) =>
    Array.from({ length: 60 * SERIES }, (_, k) => {
      const [{ timesUs, values }, at] = [rooms[k % SERIES]!, Math.floor(k / SERIES)]
      return `air,room=${k % SERIES} heat=${values[at]} ${timesUs[at]}000`
    }),
  )
  return Array.from({ length: Math.ceil(lines.length / LINES_A_PUSH) }, (_, at) =>
    lines.slice(at * LINES_A_PUSH, (at + 1) * LINES_A_PUSH).join('\n'),
  )
}

/** Hands in each hour and seals three times a day, as three full nodes can, with the code of a site and a cell under a virtual clock. */
async function simulatedDays(days: number): Promise<{ pins: number; bytes: number }> {
  const { handIn, clock, collect, server, id, blocks } = siteAndCell({ hasSeries: true, keepS: 400 * 86_400 })
  for (let hour = 0; hour < 24 * days; hour++) {
    await handIn(new Map(hourOf(hour).map((columns, room) => [`field=heat,measurement=air,room=${room}`, columns])))
    if (hour % 8 === 0) await server.amender.seal(id, NEVER)
    clock.ms += 3_600_000
    collect()
  }
  return { pins: blocks.size, bytes: blocks.values().reduce((sum, { length }) => sum + length, 0) }
}

export async function manySeries(stage: Stage, influxdb: Influxdb | undefined): Promise<Figure[]> {
  const bodies = pushes()
  const ingest = await durableIngest(stage, influxdb, bodies, SERIES)
  const exporting = (query: string) => () =>
    timed(async () => {
      for await (const _ of (await ask(stage, `readings/kept${SERIES}/export${query}`)).body!);
    })
  const { one, all } = await inTurns(3, { one: exporting('?where={"room":"7"}'), all: exporting('') })
  const { pins, bytes } = await simulatedDays(SIMULATED_DAYS)
  const ours = {
    name: `stored bytes for a reading of ${SERIES} series`,
    value: bytes / (SIMULATED_DAYS * 1440 * SERIES),
    unit: 'B',
  }
  // The word series is a keyword of InfluxDB's language.
  const url = await influxdb?.create('rooms')
  for (const body of url === undefined ? [] : bodies) await push(url!, body)
  const value = influxdb && (await influxdb.storedBytes('rooms')) / (DAYS * 1440 * SERIES)
  const peer = value === undefined ? undefined : { name: `InfluxDB: ${ours.name}`, value, unit: 'B' }
  return [
    ...ingest,
    heldAgainst(ours, peer, '≤'),
    ...(peer ? [peer] : []),
    { name: 'pins after a year of those', value: (pins * 365) / SIMULATED_DAYS, unit: '', target: '≤ 3000' },
    {
      name: 'export of one series ÷ export of all',
      value: median(one, Number) / median(all, Number),
      unit: '×',
      target: '≤ 0.1',
    },
  ]
}
