import { denied, refused } from '../../../base/host/error-kinds.ts'
import { defineFeature } from '../../../base/host/feature.ts'

/** Enrols the TPMs of members, and checks what their machines have booted (docs/extras/sealing.md). */
export const attest = defineFeature({
  name: 'attest',
  helpTopic: 'Members',
  verbs: { attest: () => import('./cli.ts') },
  errors: {
    E_TPM_REQUIRED: denied('The ticket admits only a machine with a TPM.'),
    E_TPM_UNTRUSTED: denied('The TPM is not from an accepted manufacturer, or has not proven its key.'),
    E_TPM_CHALLENGE: denied('The TPM of a joining node must answer a challenge first.'),
    E_ATTEST_UNENROLLED: refused('The node has no TPM, or its TPM is not enrolled in this cell.'),
    E_ATTEST_INVALID: refused('The quote or report is altered, replayed, or from another machine.'),
  },
  queries: {
    attest: {
      need: ['status.read'],
      columns: [
        ['TPM', 5, (row) => row.at('hasTpm').flag('yes', 'no')],
        ['CONFIDENTIAL', 0, (row) => row.at('isConfidential').flag('yes', 'no')],
      ],
    },
  },
  routes: () => import('./routes.ts'),
  config: () => import('./config.ts'),
  commands: () => import('./commands.ts'),
  service: () => import('./service.ts'),
  tpmGate: async (node) => (await import('./gate.ts')).gateOf(node),
  onDemand: { paths: ['/api/v1/attest/'] },
})
