import { execFile } from 'node:child_process'
import { userInfo } from 'node:os'
import { promisify } from 'node:util'

/**
 * Lets a real chronyd read an SNTP server on loopback. With `-Q` it prints the offset and never sets the clock.
 *
 * @returns how far the server is ahead of this machine, or undefined if chronyd does not accept the server
 */
export async function chronyOffsetMs(port: number, folder: string): Promise<number | undefined> {
  const directives = [
    `server 127.0.0.1 port ${port} iburst minpoll -2 maxpoll -2 maxsamples 4`,
    `pidfile ${folder}/chronyd.pid`,
    'cmdport 0',
  ]
  const env = { PATH: `${process.env['PATH']}:/usr/sbin` }
  const { stderr } = await promisify(execFile)('chronyd', ['-Q', '-u', userInfo().username, '-t', '8', ...directives], {
    env,
  }).catch((error) => {
    if (error.code === 'ENOENT') throw new Error('no chronyd on the PATH; get one by: apt install chrony')
    return error as { stderr: string }
  })
  const seconds = /System clock wrong by (\S+) seconds/.exec(stderr)?.[1]
  if (seconds === undefined && !/No suitable source|Timeout reached/.test(stderr)) throw new Error(stderr)
  return seconds === undefined ? undefined : 1000 * Number(seconds)
}
