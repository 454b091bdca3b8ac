import { MEMBERS, type QueryDeclaration } from '../../base/host/query-topic.ts'

export const QUERIES: Record<string, QueryDeclaration> = {
  epochs: {
    openTo: MEMBERS,
    need: ['chain.read'],
    params: ['limit', 'from'],
    maxRows: 100,
    columns: [
      ['HEIGHT', 10, (epoch) => epoch.at('height').text(), 'number'],
      ['TIME', 25, (epoch) => epoch.at('time').text(), 'time'],
      ['ROUND', 6, (epoch) => epoch.at('round').text(), 'number'],
      ['|T|²', 6, (epoch) => epoch.at('magnitudeSquared').number(3)],
      ['STATE', 13, (epoch) => epoch.at('collapsed').flag('phase-locked', 'no lock')],
      ['CID', 0, (epoch) => epoch.at('cid').text()],
    ],
  },
}
