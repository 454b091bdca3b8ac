import { Option } from 'commander'
import type { Genesis } from '../../../protocols/admission/index.ts'

export interface ArithmeticFlags {
  arithmetic?: 'sites' | 'reports'
}

export function arithmeticOption(): Option {
  return new Option(
    '--arithmetic <kind>',
    'who shares an operator’s weight: its signal sites (the default), or the nodes that report, so that earlier releases can join',
  ).choices(['sites', 'reports'])
}

export function genesisVersion({ arithmetic }: ArithmeticFlags): Genesis['version'] {
  return arithmetic === 'reports' ? 1 : 2
}
