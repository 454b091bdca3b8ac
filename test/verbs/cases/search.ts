import type { Cases } from '../scene.ts'

/** A PDF also needs the process that reads documents, and its libraries. */
const PDF = `%PDF-1.4
1 0 obj<</Type/Catalog/Pages 2 0 R>>endobj
2 0 obj<</Type/Pages/Kids[3 0 R]/Count 1>>endobj
3 0 obj<</Type/Page/Parent 2 0 R/MediaBox[0 0 595 842]/Contents 4 0 R/Resources<</Font<</F 5 0 R>>>>>>endobj
4 0 obj<</Length 60>>stream
BT /F 12 Tf 50 700 Td (The lighthouse keeper sleeps.) Tj ET
endstream endobj
5 0 obj<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>endobj
trailer<</Root 1 0 R>>
%%EOF
`

async function pinned(s) {
  await s.stage.did(s.node, ['add', await s.file(PDF), '--pin'])
  return ['lighthouses', '--wait']
}

export const CASES: Cases = {
  search: { args: pinned, says: /lighthouse keeper/, has: 'hits' },
}
