import { READERS, type QueryDeclaration } from '../../../../base/host/query-topic.ts'
import { NOBODY } from '../../../../base/host/member-limit.ts'

export const QUERIES: Record<string, QueryDeclaration> = {
  practice: {
    openTo: READERS,
    need: NOBODY,
    inLargeMesh: 'connected',
    columns: [
      ['PERSON', 20, (person) => person.at('name').text()],
      ['GLYPH', 20, (person) => person.at('glyph').text()],
      ['BREATHS', 8, (person) => person.at('breaths').text(), 'number'],
      ['|T|²', 0, (person) => person.at('coherence').number(2)],
    ],
  },
}
