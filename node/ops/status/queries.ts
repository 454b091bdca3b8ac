import type { QueryDeclaration } from '../../base/host/query-topic.ts'

export const QUERIES: Record<string, QueryDeclaration> = {
  status: {
    need: ['status.read'],
    columns: [
      ['ROLE', 8, (status) => status.at('role').text()],
      ['CELL', 10, (status) => status.at('cell').text()],
      ['VERSION', 9, (status) => status.at('version').text()],
      ['READY', 6, (status) => status.at('ready').flag('yes', 'no')],
      ['PEERS', 6, (status) => status.at('peers', 'connected').text()],
      ['|T|²', 6, (status) => status.at('coherence', 'magnitudeSquared').number(3)],
      ['STATE', 10, (status) => status.at('coherence', 'collapsed').flag('collapsed', 'open')],
      ['FALSE ALARM', 12, (status) => status.at('coherence', 'falseAlarm').exponential(1)],
    ],
  },
}
