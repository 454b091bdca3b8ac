import { Option } from 'commander'
import type { Genesis } from '../../../../protocols/admission/index.ts'
import { durationArgument } from '../../../base/cli/program.ts'

export interface FoundingFlags extends Pick<Genesis, 'reference'> {
  /** In seconds. */
  idleEpoch?: number
}

export function idleEpochOption(): Option {
  return new Option('--idle-epoch <duration>', 'the time between epochs while nothing changes (5m)').argParser(
    durationArgument,
  )
}

export function referenceOption(): Option {
  return new Option(
    '--reference <kind>',
    'what signals are compared with; auto (the default) uses a fixed oscillator until two sites report, and then the mesh',
  ).choices(['auto', 'mesh', 'oscillator'])
}

export function genesisSettings({ idleEpoch, reference }: FoundingFlags): Pick<Genesis, 'idleEpochMs' | 'reference'> {
  return {
    ...(reference !== undefined && { reference }),
    ...(idleEpoch !== undefined && { idleEpochMs: Math.round(idleEpoch * 1000) }),
  }
}
