import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { eventually } from '../processes.ts'
import { freePort } from '../ports.ts'

/** A real nginx on loopback with its default settings, which offers an API at `/kairos/` and nowhere else. */
export async function startNginx(folder: string, api: string) {
  const port = await freePort()
  const places = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`)
  await mkdir(folder)
  await writeFile(
    join(folder, 'nginx.conf'),
    `daemon off; master_process off; pid nginx.pid; events {}
    http {
      access_log off; ${places.join(' ')}
      server { listen 127.0.0.1:${port}; location /kairos/ { proxy_pass ${api}/; } }
    }`,
  )
  const env = { PATH: `${process.env['PATH']}:/usr/sbin` }
  const child = spawn('nginx', ['-p', folder, '-c', 'nginx.conf', '-e', 'error.log'], { env, stdio: 'ignore' })
  await once(child, 'spawn').catch(() =>
    Promise.reject(new Error('no nginx on the PATH; get one by: apt install nginx')),
  )
  const ended = once(child, 'exit')
  const url = `http://127.0.0.1:${port}/kairos`
  await eventually('nginx listens', () =>
    fetch(`${url}/healthz`).then(
      ({ ok }) => ok,
      () => false,
    ),
  )
  return { url, stop: () => (child.kill(), ended) }
}
