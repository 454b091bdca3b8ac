/** The glue of a module, with an instance of its own behind it. */
export interface Instance<Glue> {
  readonly glue: Glue
  readonly memory: WebAssembly.Memory
}

interface AnyGlue {
  initSync(module: { module: WebAssembly.Module }): { readonly memory: WebAssembly.Memory }
}

/** A process may hold two copies of this file, such as a bundled and a plain one. They share the glue, so they count together. */
const INSTANCES = Symbol.for('kairos.wasm.instances')
const shared = globalThis as { [INSTANCES]?: number }

/**
 * A fresh instance, in memory of its own.
 *
 * @param glue - name of the glue in the folder of this file, or in `modules`
 * @param file - name of the module
 * @param modules - folder of the module, a URL that ends in a slash
 * @throws whatever fetching, reading, compiling or starting it throws
 */
export async function instantiate<Glue extends AnyGlue>(
  glue: string,
  file: string,
  modules: URL = modulesHere(),
): Promise<Instance<Glue>> {
  const bytes = await readModule(new URL(file, modules))
  const [loaded, module] = await Promise.all([importGlue<Glue>(`${glue}.js`, modules), WebAssembly.compile(bytes)])
  const { memory } = loaded.initSync({ module })
  return { glue: loaded, memory }
}

/** This is computed only when needed, because a page's bundle may not know its own location. */
function modulesHere(): URL {
  const here = import.meta.url
  return new URL('./modules/', here)
}

/** In a page's bundle this file is not next to its glue, so the glue is loaded from the module's folder. */
async function importGlue<Glue>(file: string, modules: URL): Promise<Glue> {
  // The glue keeps its instance in its module scope, so each instance imports it under a different query.
  shared[INSTANCES] = (shared[INSTANCES] ?? 0) + 1
  const name = `${file}?instance=${shared[INSTANCES]}`
  // The comments tell bundlers that there is nothing to look for when they run.
  const load = (folder: URL): Promise<Glue> =>
    import(/* webpackIgnore: true */ /* @vite-ignore */ new URL(name, folder).href)
  return load(modules).catch(() => load(modulesHere()))
}

async function readModule(url: URL): Promise<BufferSource> {
  // No `import`: a bundler for pages would look for what only Node has.
  if (url.protocol === 'file:') return new Uint8Array(process.getBuiltinModule('node:fs').readFileSync(url))
  const response = await fetch(url)
  if (!response.ok) throw new Error(`${url.href} answers ${response.status}`)
  return response.arrayBuffer()
}
