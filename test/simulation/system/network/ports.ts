/** Who listens where. Machines with the same address share their ports and their loopback interface. */
import { constants } from 'node:os'
import { LOOPBACK, tester, unsimulated, type Hardware, type Scope } from '../kernel.ts'
import type { ErrorCode } from '../patch.ts'

export const ANY_HOST = '0.0.0.0'
export const machinesByHost = new Map<string, Hardware>()

let portsGiven = 0
/** No two machines get the same port, so that the tester can tell their loopback addresses apart. */
export const nextFreePort = (): number => 32_768 + (portsGiven++ % 28_000)
export const isLoopback = (host: string): boolean => host.startsWith('127.')
export const resolveHost = (host = 'localhost'): string => (host === 'localhost' ? LOOPBACK : host)

export function socketError(code: ErrorCode, syscall: string, where = ''): Error {
  const errno = -constants.errno[code]
  return Object.assign(new Error(`${syscall} ${code} ${where}`.trim()), { errno, code, syscall })
}

export interface Binding<Listener> {
  host: string
  port: number
  scope: Scope
  listener: Listener
}

export class Ports<Listener> {
  readonly #bound = new Set<Binding<Listener>>()

  /** @returns the reason why the address cannot be bound, if there is one */
  bind(binding: Binding<Listener>): ErrorCode | undefined {
    const { host, port, scope } = binding
    const own = scope.owner.machine.host
    if (host.includes(':')) return 'EAFNOSUPPORT'
    if (host !== ANY_HOST && host !== own && !isLoopback(host)) return 'EADDRNOTAVAIL'
    if (this.#matching(host, port).some((other) => other.scope.owner.machine.host === own)) return 'EADDRINUSE'
    this.#bound.add(binding)
    return undefined
  }

  release(binding: Binding<Listener>): void {
    this.#bound.delete(binding)
  }

  find(from: Hardware, host: string, port: number): Binding<Listener> | undefined {
    const matching = this.#matching(host, port)
    if (from === tester.machine && isLoopback(host))
      return matching.length > 1 ? unsimulated(`a choice between the machines with ${host}:${port}`) : matching[0]
    const target = isLoopback(host) ? from.host : host
    return matching.find(({ scope }) => scope.owner.machine.host === target || scope.owner === tester)
  }

  #matching(host: string, port: number): Binding<Listener>[] {
    const overlaps = (other: string): boolean => other === host || other === ANY_HOST || host === ANY_HOST
    return [...this.#bound].filter((one) => one.port === port && overlaps(one.host))
  }
}
