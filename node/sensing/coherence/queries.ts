import { MEMBERS, type PeerValue, type QueryDeclaration } from '../../base/host/query-topic.ts'
import { SYNC_STATES } from './overview/states.ts'

/** T_sync if the node has a master transducer, or else the emissary's value. */
const own = (document: PeerValue): string =>
  document.at('sync', 'magnitudeSquared').number(3) === '-' ? 'emissary' : 'sync'

function formatCount(document: PeerValue): string {
  const [inStep, of, unit] = ['inStep', 'of', 'unit'].map((key) =>
    document.at('overview', 'signed', 'count', key).text(),
  )
  return of === '-' ? '-' : `${inStep} of ${of} ${unit}`
}

export const QUERIES: Record<string, QueryDeclaration> = {
  coherence: {
    openTo: MEMBERS,
    need: ['coherence.read'],
    params: ['history'],
    columns: [
      ['T_SYNC', 7, (document) => document.at('overview', 'self', 'tSync').number(2)],
      ['STEP', 12, 'overview.self.state', SYNC_STATES],
      ['T_GLOBAL', 9, (document) => document.at('overview', 'signed', 'tGlobal').number(2)],
      ['LOCKED', 7, (document) => document.at('overview', 'signed', 'isLocked').flag('yes', 'no')],
      ['IN STEP', 19, formatCount],
      ['MADE FROM', 0, 'overview.source', ['clocks', 'sensors']],
    ],
    moreColumns: [
      ['|T|²', 6, (document) => document.at(own(document), 'magnitudeSquared').number(3)],
      ['STATE', 13, (document) => document.at(own(document), 'collapsed').flag('phase-locked', 'no lock')],
      ['FALSE ALARM', 12, (document) => document.at(own(document), 'falseAlarm').exponential(1)],
      ['MESH |T|²', 10, (document) => document.at('global', 'magnitudeSquared').number(3)],
      ['MESH STATE', 13, (document) => document.at('global', 'collapsed').flag('phase-locked', 'no lock')],
      ['MESH FALSE ALARM', 17, (document) => document.at('global', 'falseAlarm').exponential(1)],
      ['REASON', 13, 'overview.self.reason'],
      ['OFFSET MS', 10, 'overview.self.offsetMs', 'number'],
    ],
  },
}
