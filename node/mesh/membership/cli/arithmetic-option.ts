import { Option } from 'commander'
import type { Genesis } from '../../../../protocols/admission/index.ts'
import { durationArgument } from '../../../base/cli/program.ts'

export interface ArithmeticFlags {
  arithmetic?: 'sites' | 'reports'
  summaries?: boolean
  reference?: 'auto' | 'oscillator'
  /** In seconds. */
  idleEpoch?: number
}

export function arithmeticOption(): Option {
  return new Option(
    '--arithmetic <kind>',
    'found the mesh without summaries; its signal sites share an operator’s weight, or the nodes that report, so that all earlier releases can join',
  ).choices(['sites', 'reports'])
}

export function idleEpochOption(): Option {
  return new Option(
    '--idle-epoch <duration>',
    'the time between epochs while nothing changes (5m); it needs summaries',
  ).argParser(durationArgument)
}

export function referenceOption(): Option {
  return new Option(
    '--reference <kind>',
    'what signals are compared with: with auto (the default), sites of `signal add --chain` are compared with each other; with oscillator, the mesh never changes its rules by itself, so earlier releases can join',
  )
    .choices(['auto', 'oscillator'])
    .conflicts('arithmetic')
}

export function genesisSettings(flags: ArithmeticFlags): Pick<Genesis, 'version' | 'idleEpochMs' | 'open'> {
  const { idleEpoch, arithmetic, reference = 'auto' } = flags
  return {
    version: genesisVersion(flags),
    open: reference === 'auto' && arithmetic === undefined,
    ...(idleEpoch !== undefined && { idleEpochMs: Math.round(idleEpoch * 1000) }),
  }
}

export function summariesOption(): Option {
  return new Option(
    '--no-summaries',
    'list every report in the epochs instead of one summary for each cell, so that the release 754b92c can join',
  )
}

/** `--arithmetic` makes the same genesis as in the release that introduced it. */
function genesisVersion({ arithmetic, summaries }: ArithmeticFlags): Genesis['version'] {
  if (arithmetic === 'reports') return 1
  return arithmetic === 'sites' || summaries === false ? 2 : 3
}
