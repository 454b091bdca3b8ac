import { writeFile } from 'node:fs/promises'
import { makeSnp } from '../../helpers/confidential.ts'
import type { Cases } from '../scene.ts'

/** The shared nodes have no TPM. test/integration/extras/mesh/attest.test.ts gives its nodes one. */
export const CASES: Cases = {
  attest: { args: ['two'], says: /E_ATTEST_UNENROLLED/, has: false, codes: [4] },
  'attest verify': {
    async args(scene) {
      const { report, roots, signer } = await makeSnp()
      const file = await scene.file()
      await writeFile(file, report(Buffer.alloc(64)))
      return [file, '--roots', await scene.file(roots), '--certificate', await scene.file(signer.toString())]
    },
    says: /a processor with SEV-SNP/,
    has: 'measurement',
  },
}
