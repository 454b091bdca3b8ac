import type { CellDocument, CellMemberRow } from '../../../node/app/start/operations.ts'
import { eventually } from '../processes.ts'

/** What an API answered; `code` is that of the error, E_UNREACHABLE when nobody knows what became of the request. */
export type Answer<T> = { ok: true; data: T } | { ok: false; code: string }

export interface CallOptions {
  body?: object
  timeoutMs?: number
}

export interface Access {
  url: string
  token: string
}

/** A cell as its clients see it, wherever its nodes run. */
export abstract class CellApi {
  abstract get names(): string[]
  abstract get running(): string[]
  abstract peerId(name: string): string
  /** Undefined before its first start. */
  protected abstract access(name: string): Access | undefined

  nameOf(peerId: string): string | undefined {
    return this.names.find((name) => this.peerId(name) === peerId)
  }

  async call<T>(name: string, route: string, { body, timeoutMs = 15_000 }: CallOptions = {}): Promise<Answer<T>> {
    const access = this.access(name)
    if (access === undefined) return { ok: false, code: 'E_UNREACHABLE' }
    try {
      const response = await fetch(`${access.url}/api/v1/${route}`, {
        ...(body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) }),
        headers: { authorization: `Bearer ${access.token}`, 'content-type': 'application/json' },
        signal: AbortSignal.timeout(timeoutMs),
      })
      const answer = (await response.json()) as T & { error?: { code: string } }
      return response.ok ? { ok: true, data: answer } : { ok: false, code: answer.error?.code ?? 'E_UNREACHABLE' }
    } catch {
      return { ok: false, code: 'E_UNREACHABLE' }
    }
  }

  async text(name: string, route: string): Promise<string> {
    const access = this.access(name)
    const headers = { authorization: `Bearer ${access?.token}` }
    return (await fetch(`${access?.url}/${route}`, { headers })).text()
  }

  async get<T>(name: string, route: string): Promise<T> {
    return expectOk(`${route} of ${name}`, await this.call<T>(name, route))
  }

  async post<T>(name: string, route: string, body: object = {}): Promise<T> {
    return expectOk(`${route} of ${name}`, await this.call<T>(name, route, { body }))
  }

  status(name: string): Promise<CellDocument> {
    return this.get<CellDocument>(name, 'cell')
  }

  async members(name: string): Promise<CellMemberRow[]> {
    return (await this.get<{ members: CellMemberRow[] }>(name, 'members')).members
  }

  /** Labels of a member, as agreed at the call. */
  async labels(name: string, of: string): Promise<Record<string, string>> {
    const row = (await this.members(name)).find(({ peerId }) => peerId === this.peerId(of))
    if (row === undefined) throw new Error(`${of} is no member`)
    return row.labels
  }

  setLabel(name: string, of: string, key: string, value: string | null, timeoutMs?: number): Promise<Answer<object>> {
    const body = { peer: this.peerId(of), key, value }
    return this.call(name, 'members/label', timeoutMs === undefined ? { body } : { body, timeoutMs })
  }

  /** Waits until all that run agree on one leader that runs too. */
  leader(timeoutMs = 30_000): Promise<string> {
    return eventually(
      'one leader',
      async () => {
        const seen = await Promise.all(this.running.map((name) => this.call<CellDocument>(name, 'cell')))
        const leaders = new Set(seen.map((answer) => (answer.ok ? answer.data.leader : null)))
        const [peerId] = leaders
        if (leaders.size !== 1 || typeof peerId !== 'string') return undefined
        const name = this.nameOf(peerId)
        return name !== undefined && this.running.includes(name) && name
      },
      timeoutMs,
    )
  }

  /** Waits until all that run count so many voters and nobody else. */
  voters(count: number): Promise<true> {
    return eventually(`${count} voters`, async () => {
      const seen = await Promise.all(this.running.map((name) => this.call<CellDocument>(name, 'cell')))
      return seen.every(
        (answer) => answer.ok && answer.data.voters.length === count && answer.data.learners.length === 0,
      )
    })
  }

  /** Waits until each that runs is connected to all others that run. */
  acquainted(): Promise<true> {
    return eventually('all are connected with all', async () => {
      const seen = await Promise.all(
        this.running.map((name) => this.call<{ peers: { connected: number } }>(name, 'status')),
      )
      return seen.every((answer) => answer.ok && answer.data.peers.connected === this.running.length - 1)
    })
  }
}

function expectOk<T>(what: string, answer: Answer<T>): T {
  if (answer.ok) return answer.data
  throw new Error(`${what}: ${answer.code}`)
}
