import { createSocket } from 'node:dgram'
import { isIPv4 } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { readUpTo } from '../../../../protocols/shared/read-bytes.ts'
import { sendRequest } from '../../../base/http/outgoing.ts'
import { scopeOfHost } from '../addresses/address-scope.ts'

const SSDP_GROUP = '239.255.255.250'
const SSDP_PORT = 1900
const SEARCHES = 3
const SEARCH_EVERY_MS = 1_000
const MAX_ANSWERS = 8
const MAX_SERVICES = 8
const HTTP_TIMEOUT_MS = 5_000
const MAX_DOCUMENT_BYTES = 131_072
const CONNECTION_SERVICE = /^urn:schemas-upnp-org:service:WAN(IP|PPP)Connection:[12]$/

/** The service of an Internet Gateway Device (version 1 or 2) that maps ports. */
export interface Gateway {
  control: URL
  service: string
  /** This machine's address on the router's LAN. */
  client: string
}

/** A router's refusal, with the number that the UPnP standard gives it. */
export class RouterRefusal extends CodedError {
  readonly number: number

  constructor(action: string, number: number) {
    super('E_UPNP', `the router refused ${action} with UPnP error ${number}`)
    this.number = number
  }
}

/**
 * Searches the LAN of one interface for routers, and returns all their services that map ports.
 *
 * @param client - the IPv4 address of the interface
 */
export async function findGateways(client: string, signal: AbortSignal): Promise<Gateway[]> {
  const socket = createSocket('udp4')
  const locations = new Set<string>()
  socket.on('error', () => undefined)
  socket.on('message', (bytes, { address }) => {
    const location = /^location:[ \t]*(\S+)/im.exec(bytes.toString('latin1'))?.[1]
    const url = location === undefined ? undefined : urlOnHost(location, address)
    if (url !== undefined && locations.size < MAX_ANSWERS) locations.add(url.href)
  })
  try {
    socket.bind(0, client, () => socket.setMulticastInterface(client))
    for (let search = 0; search < SEARCHES; search++) {
      for (const version of [1, 2]) socket.send(searchFor(version), SSDP_PORT, SSDP_GROUP)
      await delay(SEARCH_EVERY_MS, undefined, { signal })
      const described = [...locations].map(async (location) =>
        readServices(await http(new URL(location), client, signal).catch(() => ''), new URL(location)),
      )
      const services = (await Promise.all(described)).flat()
      if (services.length > 0) return services.map((service) => ({ ...service, client }))
    }
    return []
  } finally {
    socket.close()
  }
}

function searchFor(version: number): string {
  const target = `urn:schemas-upnp-org:device:InternetGatewayDevice:${version}`
  const headers = [`HOST: ${SSDP_GROUP}:${SSDP_PORT}`, 'MAN: "ssdp:discover"', 'MX: 1', `ST: ${target}`]
  return ['M-SEARCH * HTTP/1.1', ...headers, '', ''].join('\r\n')
}

/** Anybody on the LAN can answer a search, so a device may name only its own private address. */
export function urlOnHost(text: string, host: string, base?: URL): URL | undefined {
  const url = URL.parse(text, base?.href)
  const isOwn = url?.protocol === 'http:' && url.hostname === host && isIPv4(host) && scopeOfHost(host) === 'lan'
  return isOwn ? url : undefined
}

/** Finds the services that map ports in the description of a device. */
export function readServices(description: string, location: URL): Omit<Gateway, 'client'>[] {
  const declared = URL.parse(textOf(description, 'URLBase') ?? '') ?? new URL(location)
  // `URLBase` may have a name or an outdated address. It may also be wrong, so the location is tried after it.
  declared.hostname = location.hostname
  const found = new Map<string, Omit<Gateway, 'client'>>()
  for (const base of [declared, location])
    for (const entry of description.split('<service>').slice(1)) {
      const service = textOf(entry, 'serviceType') ?? ''
      const path = textOf(entry, 'controlURL')?.replaceAll('&amp;', '&')
      const control = path === undefined ? undefined : urlOnHost(path, location.hostname, base)
      if (CONNECTION_SERVICE.test(service) && control) found.set(`${service} ${control.href}`, { control, service })
    }
  return [...found.values()].slice(0, MAX_SERVICES)
}

export function textOf(xml: string, element: string): string | undefined {
  return new RegExp(`<(?:\\w{1,16}:)?${element}(?: [^<>]{0,256})?>([^<]{0,1024})<`).exec(xml)?.[1]?.trim()
}

/**
 * Calls an action of the router. Routers expect the parameters in the order of the standard.
 *
 * @returns the XML of the answer
 * @throws {RouterRefusal}
 */
export async function callGateway(
  { control, service, client }: Gateway,
  action: string,
  parameters: Record<string, string | number>,
  signal: AbortSignal,
): Promise<string> {
  const values = Object.entries(parameters).map(([name, value]) => `<${name}>${value}</${name}>`)
  const body =
    '<?xml version="1.0"?><s:Envelope xmlns:s="http://schemas.xmlsoap.org/soap/envelope/" ' +
    's:encodingStyle="http://schemas.xmlsoap.org/soap/encoding/">' +
    `<s:Body><u:${action} xmlns:u="${service}">${values.join('')}</u:${action}></s:Body></s:Envelope>`
  const answer = await http(control, client, signal, { body, action: `"${service}#${action}"` })
  if (!answer.includes(`${action}Response`)) throw new RouterRefusal(action, Number(textOf(answer, 'errorCode') ?? 0))
  return answer
}

/** Follows no redirect, and reads a bounded answer. */
async function http(
  url: URL,
  client: string,
  stop: AbortSignal,
  soap?: { body: string; action: string },
): Promise<string> {
  const signal = anySignal([stop, AbortSignal.timeout(HTTP_TIMEOUT_MS)])
  const headers = soap === undefined ? {} : { 'Content-Type': 'text/xml; charset="utf-8"', SOAPAction: soap.action }
  const options = { method: soap === undefined ? 'GET' : 'POST', headers, signal, localAddress: client, agent: false }
  const answer = await readUpTo(await sendRequest(url, { ...options, body: soap?.body }), MAX_DOCUMENT_BYTES)
  if (answer.length > MAX_DOCUMENT_BYTES) throw new CodedError('E_UPNP', 'the router’s answer is too long')
  return answer.toString('latin1')
}
