import { EventEmitter, once } from 'node:events'
import { request } from 'node:http'
import { connect } from 'node:net'
import { createInterface } from 'node:readline'
import { json } from 'node:stream/consumers'
import { buildClientSchema, getIntrospectionQuery, getNamedType, isLeafType } from 'graphql'
import { createClient } from 'graphql-ws'
import { WebSocket } from 'ws'
import { fillPath } from '../../../node/base/http/path-template.ts'
import { queryOf } from '../../../node/base/http/query-of.ts'
import { JSON_TYPE, type Route } from '../../../node/base/http/route.ts'
import { fieldNameOf } from '../../../node/extras/app/rpc/graphql/schema.ts'
import { methodsOf } from '../../../node/base/http/methods.ts'
import { ROUTES } from './routes.ts'

export interface Place {
  url: string
  socketPath: string
  owner: string
  /** Registers something to close after the test. */
  defer(close: () => unknown): void
}

export interface Transport {
  offers(route: Route): boolean
  /** @returns the code of the error, or `ok` */
  call(route: Route, params: object, token: string | undefined): Promise<string>
}

const METHODS = new Map([...methodsOf(ROUTES).values()].map((method) => [method.route, method]))
const authorizationOf = (token?: string) => (token === undefined ? {} : { authorization: `Bearer ${token}` })

/** Every way to call a route. MCP and the client use JSON-RPC. */
export const TRANSPORTS: Record<string, (place: Place) => Transport | Promise<Transport>> = {
  HTTP: ({ url }) => http(url, {}),
  'HTTP on the socket': ({ socketPath }) => http('http://localhost', { socketPath }),
  'JSON-RPC on the socket': ({ socketPath, defer }) =>
    jsonRpc(async (receive) => {
      const socket = connect(socketPath)
      defer(() => socket.destroy())
      createInterface(socket)
        .on('line', receive)
        .on('error', () => undefined)
      return (text) => socket.write(`${text}\n`)
    }),
  'JSON-RPC on a WebSocket': ({ url, defer }) =>
    jsonRpc(async (receive) => {
      const socket = new WebSocket(`${url}/api/v1/ws`).on('message', (data) => receive(String(data)))
      defer(() => socket.terminate())
      await once(socket, 'open')
      return (text) => socket.send(text)
    }),
  GraphQL: (place) =>
    graphql(place, ['Query', 'Mutation'], async (body, token) => {
      const { errors } = await postGraphql(place, body, token)
      return errors === undefined ? 'ok' : (errors[0].extensions?.code ?? errors[0].message)
    }),
  'GraphQL on a WebSocket': (place) => graphql(place, ['Subscription', 'Query', 'Mutation'], subscriber(place)),
}

function http(url: string, options: object): Transport {
  return {
    offers: () => true,
    async call(route, params, token) {
      const [type] = route.accepts
      const { upgrade } = route.answers
      const { path, remaining } = fillPath(route.path, params)
      const takesJson = route.accepts.includes(JSON_TYPE)
      const headers = {
        ...authorizationOf(token),
        ...(type !== undefined && { 'content-type': takesJson ? JSON_TYPE : type }),
        ...(upgrade !== undefined && { connection: 'Upgrade', upgrade }),
      }
      const target = `${url}${path}${takesJson ? '' : queryOf(remaining, route.repeatsLists)}`
      const sent = request(target, { ...options, method: route.method, headers })
      sent.end(takesJson ? JSON.stringify(remaining) : undefined)
      const [response] = await Promise.race([once(sent, 'response'), once(sent, 'upgrade')])
      if (response.statusCode < 400) return (response.socket.destroy(), 'ok')
      // Routes that imitate another program have their own error documents.
      const body = await json(response).catch(() => ({}))
      if (String(body.error?.code).startsWith('E_')) return body.error.code
      return { 401: 'E_UNAUTHORIZED', 403: 'E_FORBIDDEN' }[response.statusCode] ?? 'failed'
    },
  }
}

function jsonRpc(open: (receive: (text: string) => void) => Promise<(text: string) => void>): Transport {
  const responses = new EventEmitter()
  const sessions = new Map()
  let lastId = 0
  async function session(token: string | undefined) {
    const send = await open((text) => responses.emit(String(JSON.parse(text).id), JSON.parse(text)))
    const ask = async (method: string, params: object): Promise<string> => {
      const id = ++lastId
      send(JSON.stringify({ jsonrpc: '2.0', id, method, params }))
      return (await once(responses, String(id)))[0].error?.data.code ?? 'ok'
    }
    const greeting = token === undefined ? 'ok' : await ask('rpc.authenticate', { token })
    return greeting === 'ok' ? ask : async () => greeting
  }
  return {
    offers: (route) => METHODS.has(route),
    async call(route, params, token) {
      // The node closes a connection that stays without a token.
      if (token === undefined || !sessions.has(token)) sessions.set(token, await session(token))
      const { name, isUpload } = METHODS.get(route)!
      return sessions.get(token)(name, isUpload ? { ...params, body: '' } : params)
    },
  }
}

async function postGraphql({ url }: Place, body: object, token?: string) {
  const headers = { ...authorizationOf(token), 'content-type': JSON_TYPE }
  return (await fetch(`${url}/api/v1/graphql`, { method: 'POST', headers, body: JSON.stringify(body) })).json()
}

async function graphql(place: Place, roots: string[], run): Promise<Transport> {
  const schema = buildClientSchema((await postGraphql(place, { query: getIntrospectionQuery() }, place.owner)).data)
  const find = (route: Route) => {
    const name = METHODS.has(route) ? fieldNameOf(METHODS.get(route)!) : ''
    return roots.map((root) => ({ root, field: schema.getType(root).getFields()[name] })).find(({ field }) => field)
  }
  return {
    offers: (route) => find(route) !== undefined,
    call(route, variables, token) {
      const { root, field } = find(route)!
      const given = field.args.filter(({ name }) => name in variables)
      const list = (text) => (given.length === 0 ? '' : `(${given.map(text).join(', ')})`)
      const selection = isLeafType(getNamedType(field.type)) ? '' : '{ __typename }'
      const call = `${field.name}${list(({ name }) => `${name}: $${name}`)} ${selection}`
      return run(
        { query: `${root.toLowerCase()} ${list(({ name, type }) => `$${name}: ${type}`)} { ${call} }`, variables },
        token,
      )
    },
  }
}

function subscriber({ url, defer }: Place) {
  const clients = new Map()
  const open = (token?: string) => {
    const options = {
      webSocketImpl: WebSocket,
      connectionParams: { token },
      retryAttempts: 0,
      lazyCloseTimeout: 60_000,
    }
    const client = createClient({ url: `${url}/api/v1/graphql/ws`, ...options })
    defer(() => Promise.resolve(client.dispose()).catch(() => undefined))
    return client
  }
  return async (body, token?: string): Promise<string> => {
    if (!clients.has(token)) clients.set(token, open(token))
    // A token that was refused once never gets as far as an operation.
    if (clients.get(token) === 'refused') return 'E_UNAUTHORIZED'
    try {
      for await (const { errors } of clients.get(token).iterate(body)) return errors?.[0].extensions?.code ?? 'ok'
      return 'ok'
    } catch (error) {
      if (Array.isArray(error)) return error[0].extensions?.code ?? error[0].message
      if (error.code !== 4403 && error.code !== 4401) throw error
      clients.set(token, 'refused')
      return 'E_UNAUTHORIZED'
    }
  }
}
