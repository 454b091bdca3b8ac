import { expect } from 'chai'
import { readFile } from 'node:fs/promises'
import type { Route } from '../../../../node/base/http/route.ts'
import { narrowToken } from '../../../../node/extras/state/tokens/token.ts'
import { nameOf, PUBLIC_ROUTES, sampleOf } from '../../../helpers/api/access-samples.ts'
import { TRANSPORTS, type Place } from '../../../helpers/api/access-table.ts'
import { RealCell } from '../../../helpers/cell/cell.ts'
import { ROUTES } from '../../../helpers/api/routes.ts'

const GUARDED = ROUTES.filter(({ policy }) => policy !== 'none')
const ACTIONS = [...new Set(GUARDED.flatMap(({ action }) => action ?? []))]
/** The actions of which any one lets a token call the route. */
const keyOf = ({ action = ACTIONS[0], orActions = [] }: Route): string => [action, ...orActions].join()
const WHOLE_ROUTES = 10
const [DENIED, FORBIDDEN] = ['E_UNAUTHORIZED', 'E_FORBIDDEN']

function alsoNeededWith(action: string): string[] {
  return GUARDED.filter((route) => route.action === action && sampleOf(route) !== undefined)
    .flatMap((route) => route.resources?.(route.params.parse(sampleOf(route))) ?? [])
    .flatMap((need) => need.action ?? [])
}

describe('every route, over every transport, with every kind of token', () => {
  let cell: RealCell
  let place: Place
  const deferred: (() => unknown)[] = []
  /** Tokens by the actions that they were made for. */
  const kinds = new Map<string, Record<string, string>>()

  before(async () => {
    cell = await RealCell.of(1)
    const read = async (file: string) => (await readFile(cell.stage.path('a', file), 'utf8')).trim()
    const [url, owner] = [await read('api'), await read('api.token')]
    place = { url, owner, socketPath: cell.stage.path('a', 'api.sock'), defer: (close) => void deferred.push(close) }
    const post = async (path: string, body: object) => {
      const headers = { authorization: `Bearer ${owner}`, 'content-type': 'application/json' }
      const response = await fetch(`${url}/api/v1/tokens/${path}`, {
        method: 'POST',
        headers,
        body: JSON.stringify(body),
      })
      expect(response.status).to.equal(200)
      return (await response.json()).token
    }
    for (const key of new Set(GUARDED.map(keyOf))) {
      const [action, ...alternatives] = key.split(',')
      // A token that may run jobs may read its own, which jobs.test.ts checks.
      const implying = action === 'job.read' ? [action, 'job.run'] : [action, ...alternatives]
      // A token holds at most 32 rights, so those that the action's routes also need come first.
      const others = [...new Set([...alsoNeededWith(action), ...ACTIONS])]
        .filter((other) => !implying.includes(other))
        .slice(0, 31)
      const [valid, wrong, revoked] = await Promise.all([
        post('create', { subject: 'valid', allow: [action, ...others] }),
        post('create', { subject: 'wrong', allow: others }),
        post('create', { subject: 'revoked', allow: [action] }),
      ])
      const expired = narrowToken(valid, { expires: 1000 })
      const narrowed = narrowToken(valid, { only: others.map((other) => ({ action: other, prefix: '' })) })
      const elsewhere = narrowToken(valid, { only: [{ action, prefix: '~elsewhere/' }] })
      kinds.set(key, { valid, wrong, revoked, expired, narrowed, elsewhere })
    }
    await post('revoke', { name: 'revoked' })
  })
  afterEach(() => Promise.all(deferred.splice(0).map((close) => close())))
  after(() => cell.close())

  /** Rows of the kind of token, the token and the outcome. `allowed` is any outcome but a refusal of the token. */
  function rowsOf(route: Route, params: object): [kind: string, token: string | undefined, outcome: string][] {
    const { action, isOpenToTokens, resources, method, live } = route
    const tokens = kinds.get(keyOf(route))!
    const outcomes: Record<string, string> = { none: DENIED, expired: DENIED, revoked: DENIED }
    if (!isOpenToTokens) Object.assign(outcomes, { wrong: FORBIDDEN, narrowed: FORBIDDEN })
    const own = resources?.(route.params.parse(params)).filter((need) => typeof need === 'string' || 'prefix' in need)
    if (!isOpenToTokens && own?.length !== 0) outcomes.elsewhere = FORBIDDEN
    if (action === undefined && !isOpenToTokens) outcomes.valid = FORBIDDEN
    // Calls that would change the node, or never end, are tried with a valid token by the tests of their features.
    else if (method === 'GET' && (live === undefined || live.when !== undefined)) outcomes.valid = 'allowed'
    return Object.entries(outcomes).map(([kind, outcome]) => [kind, tokens[kind], outcome])
  }

  it('has a row for every route', () => {
    const unsampled = GUARDED.filter((route) => sampleOf(route) === undefined)
    expect(unsampled.map(nameOf), 'add these to SAMPLES in test/helpers/api/access-samples.ts').to.deep.equal([])
    const unlisted = ROUTES.filter(({ policy, path }) => policy === 'none' && PUBLIC_ROUTES[path] === undefined)
    expect(unlisted.map(nameOf), 'add these to PUBLIC_ROUTES in test/helpers/api/access-samples.ts').to.deep.equal([])
  })

  for (const [name, open] of Object.entries(TRANSPORTS))
    it(`is decided by the token over ${name}`, async () => {
      const transport = await open(place)
      const offered = GUARDED.filter((route) => transport.offers(route))
      expect(offered.length).to.be.above(GUARDED.length / 2)
      const faults: string[] = []
      for (const route of offered) {
        const params = sampleOf(route)
        if (params === undefined) continue
        const rows = rowsOf(route, params)
        // All transports share one guard. HTTP tries every row. Another transport tries every row of its first routes,
        // and shows for the others that the token and the resources reach the guard.
        const isWhole = name === 'HTTP' || offered.indexOf(route) < WHOLE_ROUTES
        const refusal = ['elsewhere', 'wrong', 'none'].find((kind) => rows.some((row) => row[0] === kind))
        for (const [kind, token, expected] of rows.filter(
          ([kind]) => isWhole || kind === 'valid' || kind === refusal,
        )) {
          const outcome = await transport.call(route, params, token)
          const isRight = expected === 'allowed' ? outcome !== DENIED && outcome !== FORBIDDEN : outcome === expected
          if (!isRight) faults.push(`${nameOf(route)} with the token "${kind}": ${outcome}, not ${expected}`)
        }
      }
      expect(faults).to.deep.equal([])
    })
})
