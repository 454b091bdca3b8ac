import { Option } from 'commander'
import type { Genesis } from '../../../protocols/admission/index.ts'

export interface ArithmeticFlags {
  arithmetic?: 'sites' | 'reports'
  summaries?: boolean
}

export function arithmeticOption(): Option {
  return new Option(
    '--arithmetic <kind>',
    'who shares an operator’s weight: its signal sites (the default), or the nodes that report, so that earlier releases can join',
  ).choices(['sites', 'reports'])
}

export function summariesOption(): Option {
  return new Option(
    '--summaries',
    'let each cell sign one summary of its reports; earlier releases cannot join',
  ).conflicts('arithmetic')
}

export function genesisVersion({ arithmetic, summaries }: ArithmeticFlags): Genesis['version'] {
  if (arithmetic === 'reports') return 1
  return summaries === true ? 3 : 2
}
