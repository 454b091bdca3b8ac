import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { build } from 'esbuild'
import { freePort } from '../helpers/ports.ts'
import { eventually } from '../helpers/processes.ts'
import { installPackages } from './npm.ts'

/** Serves a script with Cloudflare's runtime on loopback. */
export async function startWorkerd(file: string) {
  const { load } = await installPackages('workerd@1.20261211.1')
  const { default: exported } = await load('workerd')
  const port = await freePort()
  await build({
    entryPoints: [file],
    outfile: `${file}.worker.js`,
    bundle: true,
    format: 'esm',
    conditions: ['workerd', 'worker'],
  })
  const modules = `[(name = "main", esModule = embed "${file.split('/').at(-1)}.worker.js")]`
  await writeFile(
    `${file}.capnp`,
    `using Workerd = import "/workerd/workerd.capnp";
    const config :Workerd.Config = (
      services = [(name = "main", worker = (modules = ${modules}, compatibilityDate = "2025-09-01"))],
      sockets = [(name = "http", address = "127.0.0.1:${port}", http = (), service = "main")]);`,
  )
  const child = spawn(exported.default ?? exported, ['serve', `${file}.capnp`], {
    env: { TZ: 'UTC' },
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  const stop = async () => child.kill('SIGKILL') && once(child, 'exit')
  const answers = () =>
    fetch(`http://127.0.0.1:${port}/`).then(
      (response) => response.bytes(),
      () => undefined,
    )
  await eventually('workerd answers', answers).catch((error) => stop().then(() => Promise.reject(error)))
  return { port, stop }
}
