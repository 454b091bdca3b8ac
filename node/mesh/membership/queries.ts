import { kairos } from '../../../protocols/shared/advice.ts'
import { MEMBERS, type QueryDeclaration } from '../../base/host/query-topic.ts'
import { EVERYBODY, NOBODY } from '../../base/host/member-limit.ts'

export const QUERIES: Record<string, QueryDeclaration> = {
  issuers: {
    openTo: MEMBERS,
    // A node needs this to check the certificates of its peers.
    need: EVERYBODY,
    maxRows: 1000,
    rest: `${kairos('member ls --json')} there shows \`mayInvite\` of all members`,
    columns: [['GRANTED THE RIGHT ISSUE', 0, (issuer) => issuer.at('peerId').text()]],
  },
  roster: {
    openTo: MEMBERS,
    need: EVERYBODY,
    columns: [
      ['PEER', 52, (entry) => entry.at('peerId').text()],
      ['STATUS', 7, (entry) => entry.at('status').text(), ['active', 'left', 'revoked']],
      ['SLEEPS', 6, (entry) => entry.at('sleeps').flag('yes', 'no')],
      [
        'RIGHTS',
        11,
        (entry) =>
          entry
            .at('rights')
            .list()
            .map((right) => right.text())
            .join(' '),
      ],
      ['NAME', 0, (entry) => entry.at('name').text()],
    ],
  },
  tickets: {
    need: NOBODY,
    columns: [
      ['TICKET', 10, 'id'],
      ['ADMITS', 7, (ticket) => ticket.at('role').text(), MEMBERS],
      ['EXPIRES', 0, 'expires', 'time'],
    ],
  },
  revocations: {
    openTo: MEMBERS,
    need: EVERYBODY,
    params: ['after'],
    cursor: 'peerId',
    maxRows: 4096,
    columns: [['REVOKED', 0, (revoked) => revoked.at('peerId').text()]],
  },
}
