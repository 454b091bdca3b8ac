import { kairos } from '../../../protocols/shared/advice.ts'
import { READERS, MEMBERS, type QueryDeclaration } from '../../base/host/query-topic.ts'
import { EVERYBODY } from '../../base/host/member-limit.ts'

export const QUERIES: Record<string, QueryDeclaration> = {
  journal: {
    openTo: [...READERS, 'witness'],
    need: ['journal.read'],
    columns: [
      ['ENTRIES', 10, (journal) => journal.at('size').text(), 'number'],
      ['FROM', 25, (journal) => journal.at('from').text(), 'time'],
      [
        'CHECKED BY',
        0,
        (journal) =>
          journal
            .at('witnesses')
            .list()
            .map((witness) => witness.at('name').text())
            .join(', ') || '-',
      ],
    ],
  },
  witnesses: {
    openTo: MEMBERS,
    // Every light node of a large mesh visits witnesses.
    need: EVERYBODY,
    inLargeMesh: 'known',
    maxRows: 64,
    rest: `${kairos('peers --json')} there lists all`,
    columns: [
      ['WITNESS', 12, (witness) => witness.at('name').text()],
      ['PEER', 53, (witness) => witness.at('peerId').text()],
      ['CELL', 0, (witness) => witness.at('cell').text()],
    ],
  },
  witness: {
    openTo: [...READERS, 'witness'],
    need: ['journal.read'],
    columns: [
      ['JOURNAL OF', 12, (journal) => journal.at('name').text()],
      ['ENTRIES', 10, (journal) => journal.at('size').text(), 'number'],
      ['CHECKED', 25, (journal) => journal.at('checked').text(), 'time'],
      ['IS', 0, (journal) => journal.at('state').text(), ['whole', 'left', 'rewritten']],
    ],
  },
}
