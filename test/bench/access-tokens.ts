import { readFile } from 'node:fs/promises'
import { Draft } from '../../consensus/cell-state/draft.ts'
import { EMPTY } from '../../consensus/cell-state/index.ts'
import { Dispatcher } from '../../node/base/http/dispatcher.ts'
import { checkAction, checkResources } from '../../node/base/http/rights.ts'
import { setName } from '../../node/files/names/routes.ts'
import { GuardedClock } from '../../node/mesh/time/guarded-clock.ts'
import { createToken } from '../../node/base/storage/api-file.ts'
import { admitTokens } from '../../node/extras/state/tokens/admit.ts'
import { tokenIssue } from '../../node/extras/state/tokens/commands.ts'
import { parseRights } from '../../node/base/http/right-list.ts'
import { keyHash, recordName } from '../../node/extras/state/tokens/token-status.ts'
import { mintToken } from '../../node/extras/state/tokens/token.ts'
import { Verifier } from '../../node/extras/state/tokens/verifier.ts'
import { RealCell } from '../helpers/cell/cell.ts'
import { quantile, type Figure } from './figure.ts'

const CHECKS = 20_000
const REVOCATIONS = 20
const MEMBER = '12D3KooWBmAwcd4PJNJvfV89HwE48nwkRmAgo8Vy3uQEyNNHBox2'

/** The rows of the group `access` that are about tokens. */
export async function benchTokens(): Promise<Figure[]> {
  return [...(await cachedCheck()), await revocation()]
}

/** Measures everything from the Authorization header to the decision on a call's resource. */
async function cachedCheck(): Promise<Figure[]> {
  const terms = { id: '0123456789abcdef', subject: 'shop', expires: Date.now() + 3_600_000 }
  const { token, key } = mintToken({ ...terms, rights: parseRights(['name.read:site-', 'name.set:site-']) })
  const draft = Object.assign(new Draft(EMPTY, 1, Date.now()), { room: 2 })
  const record = { name: recordName(terms), rights: [], lifetimeMs: 0, renewUntil: null }
  tokenIssue.apply(draft, { ...record, key: [keyHash(key), terms.expires, MEMBER] })
  const clock = new GuardedClock({ system: Date.now, monotonic: () => performance.now(), maxJumpMs: 60_000 })
  const verifier = new Verifier(
    { tree: draft.tree, requireCurrent: () => undefined } as never,
    clock.now,
    () => undefined,
  )
  const owner = createToken()
  const dispatcher = new Dispatcher(owner)
  dispatcher.authenticators.push(admitTokens(async () => verifier))
  const microseconds = async (secret: string): Promise<number> => {
    const header = Buffer.from(`Bearer ${secret}`)
    const rounds: number[] = []
    for (let round = 0; round < 9; round++) {
      const began = performance.now()
      for (let turn = 0; turn < CHECKS; turn++) {
        // Each request brings a new string, whose hash is not yet known.
        const caller = await dispatcher.authenticate({ headers: { authorization: header.toString('latin1') } })
        checkAction(caller, setName)
        checkResources(caller, setName, { name: 'site-a' })
      }
      rounds.push(((performance.now() - began) * 1000) / CHECKS)
    }
    return quantile(rounds, 0.5)
  }
  const baseline = { name: 'check of the owner’s token', value: await microseconds(owner), unit: 'µs' }
  const value = await microseconds(token)
  return [{ name: 'check of a cached token', value, unit: 'µs', target: '≤ 5', baseline: baseline.name }, baseline]
}

/** Measures from the request to revoke until the token's stream has ended on each of three members. */
async function revocation(): Promise<Figure> {
  const cell = await RealCell.of(3)
  try {
    const nodes = ['a', 'b', 'c']
    const urls = await Promise.all(
      nodes.map(async (node) => (await readFile(cell.stage.path(node, 'api'), 'utf8')).trim()),
    )
    const times: number[] = []
    for (let turn = 0; turn < REVOCATIONS; turn++) {
      const token = await cell.stage.did('a', ['token', 'create', `app-${turn}`, '--allow', 'event.read'])
      const headers = { authorization: `Bearer ${token.trim()}` }
      const streams = await Promise.all(urls.map((url) => fetch(`${url}/api/v1/events`, { headers })))
      if (!streams.every(({ ok }) => ok)) throw new Error('a member refused the token')
      const began = performance.now()
      await cell.stage.did(nodes[turn % nodes.length]!, ['token', 'revoke', `app-${turn}`])
      await Promise.all(streams.map((stream) => stream.text()))
      times.push(performance.now() - began)
    }
    const name = `revocation effective on all three members, slowest of ${REVOCATIONS}`
    return { name, value: Math.max(...times), unit: 'ms', target: '≤ 1000' }
  } finally {
    await cell.close()
  }
}
