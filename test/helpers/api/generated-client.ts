import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { transform } from 'esbuild'
import { installOnDemand, loadFrom } from '../npm-cache.ts'

/** What a generator of clients makes of one operation. */
type Generated = (...given: unknown[]) => Promise<{ status: number; data: unknown }>

/** A client as its users have it: made from the OpenAPI document by a generator that knows nothing of Kairos. */
export interface GeneratedClient {
  source: string
  call(operation: string, ...given: unknown[]): Promise<{ status: number; data: unknown }>
}

/** @param document - the OpenAPI document, as the API gives it */
export async function generateClient(
  document: unknown,
  { url, token }: { url: string; token: string },
): Promise<GeneratedClient> {
  const installed = await installOnDemand('oazapfts')
  const { generateSource } = loadFrom(installed, 'oazapfts')
  // The generated code imports a package that is installed there.
  const folder = await mkdtemp(join(installed, 'kairos-client-'))
  try {
    await writeFile(join(folder, 'api.json'), JSON.stringify(document))
    const source = await generateSource(join(folder, 'api.json'))
    await writeFile(join(folder, 'client.mjs'), (await transform(source, { loader: 'ts' })).code)
    const client = (await import(pathToFileURL(join(folder, 'client.mjs')).href)) as Record<string, Generated> & {
      defaults: { baseUrl: string; headers: Record<string, string> }
    }
    Object.assign(client.defaults, { baseUrl: url, headers: { authorization: `Bearer ${token}` } })
    return {
      source,
      call(operation, ...given) {
        const ask = client[operation]
        if (ask === undefined) throw new Error(`nothing was generated for ${operation}`)
        return ask(...given)
      },
    }
  } finally {
    await rm(folder, { recursive: true })
  }
}
