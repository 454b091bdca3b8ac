import { Option } from 'commander'
import type { Genesis } from '../../../protocols/admission/index.ts'

export interface ArithmeticFlags {
  arithmetic?: 'sites' | 'reports'
  summaries?: boolean
}

export function arithmeticOption(): Option {
  return new Option(
    '--arithmetic <kind>',
    'found the mesh without summaries; its signal sites share an operator’s weight, or the nodes that report, so that all earlier releases can join',
  ).choices(['sites', 'reports'])
}

export function summariesOption(): Option {
  return new Option(
    '--no-summaries',
    'list every report in the epochs instead of one summary for each cell, so that the previous release can join',
  )
}

/** `--arithmetic` makes the same genesis as in the release that introduced it. */
export function genesisVersion({ arithmetic, summaries }: ArithmeticFlags): Genesis['version'] {
  if (arithmetic === 'reports') return 1
  return arithmetic === 'sites' || summaries === false ? 2 : 3
}
