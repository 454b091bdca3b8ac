import { READERS, type QueryDeclaration } from '../../base/host/query-topic.ts'

export const QUERIES: Record<string, QueryDeclaration> = {
  names: {
    openTo: READERS,
    need: ['name.read'],
    params: ['limit', 'after'],
    cursor: 'name',
    columns: [
      ['NAME', 24, 'name'],
      ['CID', 60, (name) => name.at('cid').text()],
      ['SINCE', 0, (name) => name.at('time').text(), 'time'],
    ],
  },
}
