import { expect } from 'chai'
import { buildClientSchema, getIntrospectionQuery, validateSchema } from 'graphql'
import { auditServer } from 'graphql-http'
import { createClient } from 'graphql-ws'
import { Documents } from '../../../../../node/extras/app/rpc/graphql/documents.ts'
import { createSchema, fieldNameOf } from '../../../../../node/extras/app/rpc/graphql/schema.ts'
import { methodsOf } from '../../../../../node/base/http/methods.ts'
import { eventually } from '../../../../helpers/processes.ts'
import { ROUTES } from '../../../../helpers/api/routes.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { startScene, TOKEN } from './scene.ts'

describe('the methods of the route table', () => {
  it('are named by one rule', () => {
    const routes = ['GET a-b', 'POST a-b', 'POST a-b/c', 'GET a-b/{key}', 'DELETE a-b/{key}', 'PUT d', 'GET page/x']
      .map((line) => line.split(' '))
      .map(([method, path]) => ({ method, path: `/api/v1/${path}`, accepts: [], answers: {} }))
    const names = methodsOf([...routes, { ...routes[0], path: '/api/v0/add' }]).keys()
    expect([...names]).to.deep.equal(['aB', 'aB.post', 'aB.c', 'aB.get', 'aB.delete', 'd.put'])
  })

  it('have names that hide nothing of the client or of each other', () => {
    const methods = [...methodsOf(ROUTES).values()]
    expect(new Set(methods.map(fieldNameOf)).size).to.equal(methods.length)
    expect(methods.filter(({ name }) => /^(rpc|call|close|methods|then)(\.|$)/.test(name))).to.deep.equal([])
  })

  inFull.it('make a valid GraphQL schema', () => {
    const schema = createSchema({ methods: methodsOf(ROUTES) })
    expect(validateSchema(schema)).to.deep.equal([])
    expect(schema.getQueryType().getFields()).to.include.keys('status', 'namesGet', 'journal').and.not.keys('logTail')
    expect(schema.getMutationType().getFields()).to.include.keys('pinsAdd', 'namesSet')
    expect(schema.getSubscriptionType().getFields()).to.include.keys('events', 'journal', 'logTail')
    expect(new Documents(schema).read('{ status { name } peers { peers { peerId } } }')).to.have.property('kind')
  })
})

describe('GraphQL', () => {
  let scene
  before(async () => (scene = await startScene()))
  after(() => scene.stop())
  const fetchFn = (url, init = {}) =>
    fetch(url, { ...init, headers: { ...init.headers, authorization: `Bearer ${TOKEN}` } })
  const post = (query, send = fetchFn) =>
    send(`${scene.url}/api/v1/graphql`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ query }),
    })
  const ask = async (query) => (await post(query)).json()
  const clientOf = (token) =>
    createClient({ url: `${scene.url}/api/v1/graphql/ws`, connectionParams: { token }, retryAttempts: 0 })

  inFull.it('passes every audit of graphql-http', async () => {
    const results = await auditServer({ url: `${scene.url}/api/v1/graphql`, fetchFn })
    expect(results.length).to.be.above(50)
    expect(results.filter(({ status }) => status !== 'ok').map(({ name }) => name)).to.deep.equal([])
  })

  it('runs queries, mutations and introspection, and only with a token', async () => {
    expect((await ask('{ echo(text: "a?b") { text } count(to: 2) { revision } }')).data).to.deep.equal({
      echo: { text: 'a?b' },
      count: [{ revision: 1 }, { revision: 2 }],
    })
    expect((await ask('mutation { kvPut(keys: ["a"]) { revision } }')).data.kvPut.revision).to.be.above(0)
    expect(buildClientSchema((await ask(getIntrospectionQuery())).data).getType('KvWatchRow')).not.to.equal(undefined)
    const refused = await post('{ __typename }', fetch)
    expect([refused.status, (await refused.json()).errors[0].extensions.code]).to.deep.equal([401, 'E_UNAUTHORIZED'])
  })

  inFull.it('names the limit that a document or an answer exceeds', async () => {
    const doubling = Array.from({ length: 40 }, (_, at) => `fragment f${at} on Query { ...f${at + 1} ...f${at + 1} }`)
    const cases = [
      [`{ __typename ${' '.repeat(16_384)} }`, '16384 bytes'],
      [`{ ${'echo '.repeat(201)} }`, '200 fields'],
      [`${'{ a '.repeat(11)}${'}'.repeat(11)}`, 'depth 10'],
      [`{ echo(text: ${'['.repeat(8000)}`, 'nested brackets'],
      [`{ ...f0 } ${doubling.join(' ')}`, '200 fields'],
      [`{ __typename } ${doubling.join(' ')}`, '200 fields'],
      ['{ ...a } fragment a on Query { ...a }', '200 fields'],
      ['{ count(to: 10001) { revision } }', '10000 rows'],
    ]
    for (const [query, limit] of cases) {
      const [{ message, extensions }] = (await ask(query)).errors
      expect([message.includes(limit), extensions.code], message).to.deep.equal([true, 'E_GRAPHQL_LIMIT'])
    }
  })

  it('serves subscriptions to graphql-ws, and ends them with the client or the token', async () => {
    const client = clientOf('app-graphql')
    const [kept, left] = [0, 1].map(() => client.iterate({ query: 'subscription { kvWatch { key } }' }))
    await eventually('both watch', () => scene.state.watchers === 2)
    await left.return()
    await eventually('one has gone', () => scene.state.watchers === 1)
    scene.put('tea')
    expect((await kept.next()).value).to.deep.equal({ data: { kvWatch: { key: 'tea' } } })
    scene.endToken('app-graphql')
    expect(await kept.next().catch(({ code }) => code)).to.equal(4403)
    await eventually('both have gone', () => scene.state.watchers === 0)
  })

  it('tells graphql-ws why it refuses', async () => {
    const failure = (token) =>
      clientOf(token)
        .iterate({ query: 'subscription { kvWatch { key } }' })
        .next()
        .catch((error) => error)
    expect((await failure('wrong')).code).to.equal(4403)
    expect((await failure('app-nothing'))[0].extensions.code).to.equal('E_UNAUTHORIZED')
  })
})
