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
      ['T_GLOBAL', 9, (epoch) => epoch.at('tGlobal', 'value').number(2)],
      ['LOCKED', 7, (epoch) => epoch.at('tGlobal', 'isLocked').flag('yes', 'no')],
      ['MADE FROM', 10, 'tGlobal.source', ['clocks', 'sensors']],
      ['CID', 0, (epoch) => epoch.at('cid').text()],
    ],
    moreColumns: [
      ['|T|²', 6, (epoch) => epoch.at('magnitudeSquared').number(3)],
      ['STATE', 13, (epoch) => epoch.at('collapsed').flag('phase-locked', 'no lock')],
    ],
  },
}
