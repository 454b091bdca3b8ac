import { expect } from 'chai'
import { tcpAddress } from '../../../../node/mesh/network/addresses/address-scope.ts'
import { LAN, PortMapping } from '../../../../node/mesh/network/reach/port-mapping.ts'
import { Receiver } from '../../../helpers/servers/receiver.ts'

/** The stand-in names these addresses, and nothing dials them. */
const ADDRESSES = { idle: '0.0.0.0', dslite: '192.0.0.2', closed: '203.0.113.6', open: '203.0.113.7' }

describe('the port mapping', () => {
  const { findGateways } = LAN
  let router: Receiver
  before(async () => {
    router = await Receiver.open()
    router.answer = (response, { url, body }) => {
      const [action, address] = [/<u:(\w+)/.exec(body)[1], ADDRESSES[url.slice(1)]]
      const isForbidden = action === 'AddPortMapping' && (url === '/closed' || body.includes('<NewExternalPort>443<'))
      if (isForbidden || address === undefined) response.end('<errorCode>606</errorCode>')
      else response.end(`<${action}Response><NewExternalIPAddress>${address}</NewExternalIPAddress>`)
    }
  })
  after(() => {
    LAN.findGateways = findGateways
    router.close()
  })

  async function map(port: number, ...services: string[]) {
    LAN.findGateways = async () =>
      services.map((service) => ({ control: new URL(`/${service}`, router.url), service, client: '127.0.0.1' }))
    const { promise, resolve: onMapped } = Promise.withResolvers()
    const logger = { forComponent: () => ({ error() {} }) }
    const mapping = new PortMapping({ logger, listening: () => [tcpAddress('192.168.1.2', port)], onMapped })
    await Promise.all([mapping.start(), promise])
    await mapping.stop()
    return mapping.state
  }

  it('tries every WAN service', async () => {
    expect((await map(4001, 'broken', ...Object.keys(ADDRESSES))).address).to.equal('/ip4/203.0.113.7/tcp/4001')
  })

  it('knows that the address of DS-Lite is not public', async () => {
    expect((await map(4001, 'dslite', 'broken')).reason).to.include('no public address')
  })

  it('takes a high port if the router forbids 443', async () => {
    expect((await map(443, 'open')).address).to.match(/tcp\/1\d{4}$/)
    expect((await map(443, 'closed')).reason).to.include('606')
  })
})
