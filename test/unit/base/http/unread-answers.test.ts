import { once } from 'node:events'
import { createServer, type ServerResponse } from 'node:http'
import { connect } from 'node:net'
import { expect } from 'chai'
import { Reply, send } from '../../../../node/base/http/reply.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { until } from '../../../helpers/until.ts'

describe('large answers that nobody reads', () => {
  inFull.it('lose their connections beyond the budget, while a reader gets its answer whole', async () => {
    const [body, answers] = [Buffer.alloc(16 * 1_048_576, 'answer'), [] as ServerResponse[]]
    const server = createServer(
      (_, outgoing) => void (answers.push(outgoing), send(new Reply(200, {}, body), outgoing)),
    )
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const { port } = server.address()
    const silent = Array.from({ length: 10 }, () => connect(port, '127.0.0.1').on('error', () => undefined))
    try {
      for (const socket of silent) socket.write('GET / HTTP/1.1\r\nHost: here\r\n\r\n')
      await until(() => answers.filter(({ destroyed }) => destroyed).length === 6)
      expect(body.equals(await (await fetch(`http://127.0.0.1:${port}`)).bytes())).to.equal(true)
    } finally {
      for (const socket of silent) socket.destroy()
      server.close().closeAllConnections()
    }
  })
})
