import { MEMBERS, type QueryDeclaration } from '../../base/host/query-topic.ts'

export const QUERIES: Record<string, QueryDeclaration> = {
  status: {
    openTo: MEMBERS,
    need: ['status.read'],
    columns: [
      ['ROLE', 8, (status) => status.at('role').text(), MEMBERS],
      ['CELL', 10, (status) => status.at('cell').text()],
      ['VERSION', 9, (status) => status.at('version').text()],
      ['READY', 6, (status) => status.at('ready').flag('yes', 'no')],
      ['PEERS', 6, 'peers.connected', 'number'],
      ['T_SYNC', 7, (status) => status.at('overview', 'self', 'tSync').number(2)],
      ['T_GLOBAL', 9, (status) => status.at('overview', 'signed', 'tGlobal').number(2)],
      ['MADE FROM', 10, 'overview.source', ['clocks', 'sensors']],
    ],
    moreColumns: [
      ['NAME', 12, 'name'],
      ['PEER', 53, 'peerId'],
      ['UPTIME', 8, 'uptimeSeconds'],
      ['RSS', 9, 'memory.rssBytes'],
      ['KNOWN PEERS', 12, 'peers.known', 'number'],
      ['REACH', 8, 'network.reachability', ['public', 'hidden', 'local', 'unknown']],
      ['HEIGHT', 10, 'chain.height', 'number'],
      ['PINNED', 8, 'pins.pinned', 'number'],
      ['|T|²', 6, (status) => status.at('coherence', 'magnitudeSquared').number(3)],
      ['STATE', 13, (status) => status.at('coherence', 'collapsed').flag('phase-locked', 'no lock')],
      ['FALSE ALARM', 12, (status) => status.at('coherence', 'falseAlarm').exponential(1)],
      ['WHY', 0, 'reasons.0'],
    ],
  },
}
