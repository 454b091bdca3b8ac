import { RealCell, type CellOptions } from '../cell/cell.ts'
import { freePort } from '../ports.ts'

/** A cell of three whose members serve etcd's clients on ports that stay the same after a restart. */
export async function startEtcdCell(key: 'api.port' | 'etcd.port', options: CellOptions = {}) {
  const cell = await RealCell.open(options)
  const urls: Record<string, string> = {}
  try {
    for (const name of ['a', 'b', 'c']) {
      const [port, listen] = [await freePort(), `/ip4/127.0.0.1/tcp/${await freePort()}`]
      if (name !== 'a') await cell.enter(name, await cell.ticket('a'))
      else await cell.stage.did(name, ['init', '--name', name, '--profile', 'test', '--listen', listen])
      await cell.stage.did(name, ['config', 'set', key, String(port)])
      await cell.run(name)
      urls[name] = `https://127.0.0.1:${port}`
    }
    await cell.voters(3)
    await cell.acquainted()
  } catch (error) {
    await cell.close()
    throw error
  }
  /** Issues a token with a certificate. @returns the token and the directory of the certificate */
  const certify = async (subject: string, ...flags: string[]) => {
    const directory = cell.stage.path(`${subject}-pki`)
    const token = await cell.stage.did('a', ['token', 'create', subject, ...flags, '--certificate', directory, '-q'])
    return { directory, token: token.trim() }
  }
  return { cell, urls, certify }
}
