import type { QueryDeclaration } from '../../base/host/query-topic.ts'

export const QUERIES: Record<string, QueryDeclaration> = {
  issuers: {
    columns: [['GRANTED THE RIGHT ISSUE', 0, (issuer) => issuer.at('peerId').text()]],
  },
  revocations: { columns: [['REVOKED', 0, (revoked) => revoked.at('peerId').text()]] },
}
