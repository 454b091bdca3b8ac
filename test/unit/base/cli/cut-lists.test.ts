import { expect } from 'chai'
import { MAX_GRANTS } from '../../../../consensus/cell-state/index.ts'
import { MAX_LISTED_WITNESSES } from '../../../../node/records/journal/visits.ts'
import { answeredWith } from '../../../helpers/api/canned-api.ts'
import { EPOCH_ROW } from '../../../helpers/chain/fake-chain-operations.ts'

const TIME = '2026-01-01T00:00:00.000Z'
/** The verb also asks for the names of the peers, and gets the same answer. */
const entry = (index: number) => ({ index, time: TIME, kind: 'call', type: 'call', data: {}, peers: [] })
const point = (time: number) => ({ time, magnitudeSquared: 1, collapsed: true, global: { isUnknown: true } })
const KEYS = { entries: [{ key: 'YQ==', value: 'YQ==', encoding: 'base64' }], count: 2, revision: 1 }
const REGISTER = { key: 'crew/a b', values: [] }
const ALERTS = { changes: [{ time: TIME, change: 'fired', id: 'a', text: '' }] }
const POINTS = { points: [point(1e12), point(1e12 + 1000)] }
const versions = (length: number) => ({ versions: Array.from({ length }, () => ({ at: TIME, version: 'v' })) })
const answers = (length: number) => Array.from({ length }, () => ({ peerId: 'p', name: 'one', data: {} }))
const PLAN = { moves: [], short: [], names: {} }

/** A command, the node's answer, and the note; an empty note says that the list is whole. */
const CASES: [line: string, answer: object, note: string][] = [
  ['name ls', { entries: [], names: {}, next: 'b' }, 'there are more: --after b, or --all'],
  ['peer ls --limit 1', { peers: [], total: 2, next: 'b' }, 'of 2; more: --after b'],
  ['peer ls --limit 1 --json', { peers: [], total: 2, next: 'b' }, ''],
  ['epoch ls --limit 1', { ...EPOCH_ROW, height: 9 }, 'there may be earlier epochs: --from 8'],
  ['epoch ls --limit 1', { ...EPOCH_ROW, height: 1 }, ''],
  ['epoch ls --limit 1 --from 9 --json', { ...EPOCH_ROW, height: 9 }, 'there may be more: --from 10'],
  ['journal ls --limit 1', entry(7), 'there may be earlier entries: --from'],
  ['journal ls --limit 1', entry(0), ''],
  ['journal ls --limit 1 --from 1h', entry(7), 'there may be more: --after 7'],
  ['journal ls --limit 2', entry(7), ''],
  ['kv ls --limit 1', { ...KEYS, more: true }, 'there are more: leave out --limit'],
  ['kv ls --limit 1', { ...KEYS, more: false }, ''],
  ['reg ls crew --limit 1', REGISTER, "there may be more: --after 'crew/a b'"],
  ['reg ls crew', REGISTER, ''],
  ['alert history -n 1', ALERTS, 'there may be earlier changes: --limit 1000'],
  ['alert history', ALERTS, ''],
  ['coherence history --limit 2', POINTS, 'there may be earlier points: a higher --limit'],
  ['coherence history --since 20000d', POINTS, 'there may be earlier points in the journal: --from'],
  ['coherence history', POINTS, ''],
  ['search a', { hits: [], more: true, searched: 1, skipped: 0, complete: true, notice: null }, '--offset 0'],
  ['folder history a', versions(1000), `There may be older versions. Add --at ${TIME}`],
  ['folder history a', versions(999), ''],
  ['folder history a --deleted', { changes: [], next: 'v', unreadable: 0 }, 'Add --at v'],
  ['pin plan', { ...PLAN, more: 2, moreShort: 3 }, 'there are 2 more moves and 3 more short pins: --limit 3'],
  ['pin plan', { ...PLAN, more: 0 }, ''],
  ['query issuers', answers(MAX_GRANTS), 'The answer of one may be cut at 1000 rows'],
  ['query witnesses', answers(MAX_LISTED_WITNESSES), 'The answer of one may be cut at 64 rows'],
  ['query witnesses', answers(2), ''],
]

describe('a list says on stderr whether it is cut, also with -q', () => {
  for (const [line, answer, note] of CASES)
    it(`${line}: ${note || 'no note'}`, async () => {
      const { code, stderr } = await answeredWith(200, answer, `${line} -q`)
      expect(code, stderr).to.equal(0)
      if (note === '') expect(stderr).to.equal('')
      else expect(stderr).to.contain(note)
    })
})
