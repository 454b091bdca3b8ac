import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { build } from 'esbuild'
import { freePort } from '../helpers/ports.ts'
import { eventually } from '../helpers/processes.ts'
import { installPackages } from './npm.ts'

/** workerd has the class of a namespace, and asks a service for its entries. This one keeps them in memory. */
const ENTRIES = `const all = new Map()
export default { async fetch(request) {
  const { pathname, searchParams: query } = new URL(request.url), name = decodeURIComponent(pathname.slice(1))
  if (request.method === 'PUT') all.set(name, { metadata: request.headers.get('cf-kv-metadata') ?? undefined, body: await request.bytes() })
  if (request.method === 'DELETE') all.delete(name)
  if (request.method !== 'GET') return new Response()
  const { body, metadata } = all.get(name) ?? {}
  if (name !== '') return new Response(body, { status: body ? 200 : 404, headers: metadata ? { 'cf-kv-metadata': metadata } : {} })
  const names = [...all.keys()].filter((one) => one.startsWith(query.get('prefix') ?? '') && one > (query.get('cursor') ?? '')).sort()
  const keys = names.slice(0, query.get('key_count_limit') ?? 1000).map((one) => ({ name: one, metadata: all.get(one).metadata }))
  return Response.json({ keys, list_complete: keys.length === names.length, cursor: keys.at(-1)?.name })
} }`

/** Serves a script with Cloudflare's runtime on loopback. It has `env.KV`, and the files beside it as `env.ASSETS`. */
export async function startWorkerd(file: string) {
  const { load } = await installPackages('workerd@1.20270101.1')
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
      services = [(name = "main", worker = (modules = ${modules}, compatibilityDate = "2025-09-01",
          bindings = [(name = "KV", kvNamespace = "kv"), (name = "ASSETS", service = "files")])),
        (name = "kv", worker = (modules = [(name = "kv", esModule = ${JSON.stringify(ENTRIES)})], compatibilityDate = "2025-09-01")),
        (name = "files", disk = "${dirname(file)}"),
        (name = "internet", network = (allow = ["127.0.0.1/32"]))],
      sockets = [(name = "http", address = "127.0.0.1:${port}", http = (), service = "main")]);`,
  )
  const child = spawn(exported.default ?? exported, ['serve', `${file}.capnp`], {
    env: { TZ: 'UTC' },
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  const stop = async () => child.kill('SIGKILL') && once(child, 'exit')
  const answers = () =>
    fetch(`http://127.0.0.1:${port}/`, { method: 'HEAD' }).then(
      (response) => response.bytes(),
      () => undefined,
    )
  await eventually('workerd answers', answers).catch((error) => stop().then(() => Promise.reject(error)))
  return { port, stop }
}
