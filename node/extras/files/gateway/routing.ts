import { isIP } from 'node:net'
import { base58btc } from 'multiformats/bases/base58'
import { sha256 } from 'multiformats/hashes/sha2'
import { isAccepted } from '../../../base/http/media-type.ts'
import { JSON_TYPE, NDJSON_TYPE } from '../../../base/http/route.ts'
import { headerOf, type Answer, type Request } from './answer.ts'

const PROTOCOL = 'transport-ipfs-gateway-http'

/**
 * Names this gateway as the only provider (https://specs.ipfs.tech/routing/http-routing-v1/). The peer id is a hash of the
 * gateway's address, so the answer reveals neither the identity nor the address of a member.
 */
export async function answerProviders(request: Request, gateway: URL): Promise<Answer> {
  const address = multiaddrOf(gateway)
  const id = base58btc.baseEncode((await sha256.digest(Buffer.from(address))).bytes)
  const wanted = request.query.get('filter-protocols')?.toLowerCase().split(',') ?? [PROTOCOL]
  const providers = wanted.includes(PROTOCOL)
    ? [{ Schema: 'peer', ID: id, Addrs: [address], Protocols: [PROTOCOL] }]
    : []
  const isStream = isAccepted(headerOf(request, 'accept'), NDJSON_TYPE)
  return {
    status: 200,
    headers: { 'content-type': isStream ? NDJSON_TYPE : JSON_TYPE, 'cache-control': 'public, max-age=300' },
    body: isStream
      ? providers.map((one) => `${JSON.stringify(one)}\n`).join('')
      : JSON.stringify({ Providers: providers }),
  }
}

function multiaddrOf({ protocol, hostname, port }: URL): string {
  const host = hostname.replace(/^\[|\]$/g, '')
  const kind = isIP(host) === 0 ? 'dns' : `ip${isIP(host)}`
  const isTls = protocol === 'https:'
  return `/${kind}/${host}/tcp/${port || (isTls ? 443 : 80)}${isTls ? '/tls' : ''}/http`
}
