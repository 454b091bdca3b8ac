import type { PeerValue, QueryDeclaration } from '../../base/host/query-topic.ts'

/** T_sync if the node has a master transducer, or else the emissary's value. */
const own = (document: PeerValue): string =>
  document.at('sync', 'magnitudeSquared').number(3) === '-' ? 'emissary' : 'sync'

export const QUERIES: Record<string, QueryDeclaration> = {
  coherence: {
    need: ['coherence.read'],
    params: ['history'],
    columns: [
      ['|T|²', 6, (document) => document.at(own(document), 'magnitudeSquared').number(3)],
      ['STATE', 13, (document) => document.at(own(document), 'collapsed').flag('phase-locked', 'no lock')],
      ['FALSE ALARM', 12, (document) => document.at(own(document), 'falseAlarm').exponential(1)],
      ['MESH |T|²', 10, (document) => document.at('global', 'magnitudeSquared').number(3)],
      ['MESH STATE', 13, (document) => document.at('global', 'collapsed').flag('phase-locked', 'no lock')],
      ['MESH FALSE ALARM', 17, (document) => document.at('global', 'falseAlarm').exponential(1)],
    ],
  },
}
