import { readFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { FourSites } from '../../helpers/sensing/four-sites.ts'
import { makePulses, spoil } from '../../helpers/sensing/pulses.ts'
import { replayGrid, type Curve } from '../../helpers/sensing/replayed-grid.ts'
import type { Figure } from '../figure.ts'
import { epochsADay } from './sites.ts'

const RATE_HZ = 50
const SETTLE_S = 30
/** It spans two pauses of a quiet chain. */
const STEADY_S = 130

/** @param path - a table of an ECG and its pulse wave, with a header and 50 rows a second */
export async function replayPulse(path: string | undefined): Promise<Figure> {
  const [ecg, wave] = makePulses()
  const rows = path === undefined ? undefined : (await readFile(path, 'utf8')).trim().split('\n').slice(1)
  const waves: Curve[] = rows
    ? [0, 1].map((column) => (t) => Number(rows[Math.round(RATE_HZ * t)]?.split(',')[column]))
    : [spoil(ecg, 'movement', [110, 230]), spoil(wave, 'shaking', [60, 170])]
  const epochs = replayGrid(waves, rows ? rows.length / RATE_HZ - 1 : 300, {
    rateHz: RATE_HZ,
    settings: { rhythmHz: 1 },
  })
  const value = (100 * epochs.filter(({ collapsed }) => collapsed).length) / epochs.length
  return { name: 'a pulse against its ECG: time locked', value, unit: '%', target: '≥ 70' }
}

export async function countPulseEpochs(): Promise<Figure[]> {
  const [sites, [ecg, wave], origin] = [await FourSites.open({ isApart: true }), makePulses(), Date.now() / 1000]
  try {
    await sites.start((name) => (time) => 1000 * (name === 'alpha' ? ecg : wave)(time - origin), ['--rhythm', '1Hz'])
    await sites.allLocked()
    await delay(1000 * SETTLE_S)
    const from = Date.now() / 1000
    await delay(1000 * STEADY_S)
    const value = epochsADay(await sites.mesh.epochs('alpha', 1000), from, from + STEADY_S)
    return [{ name: 'epochs a day with a steady pulse', value, unit: 'epochs', target: '≤ 1500' }]
  } finally {
    await sites.close()
  }
}
