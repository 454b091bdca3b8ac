/**
 * Runs inside QuickJS, and makes a namespace of Workers KV from the cell's keys below a prefix. The metadata of a key is
 * in a second key, with the byte 255 after the prefix. No name has that byte, and it sorts after all of them.
 */
export default (prefix, ask, Response) => {
  // A value is read in base64, and the result of a skill may have 1 MiB.
  const MAX_VALUE_BYTES = 750000
  const [encoder, decoder] = [new TextEncoder(), new TextDecoder('utf-8', { ignoreBOM: true })]
  const [head, metaHead] = [[...encoder.encode(prefix)], [...encoder.encode(prefix), 255]]
  const keyOf = (start, name) => Uint8Array.from([...start, ...encoder.encode(name)]).toBase64()
  const textOf = (base64, from) => decoder.decode(Uint8Array.fromBase64(base64).subarray(from))
  const call = (skill, params) => ask('call', { skill, params: { ...params, encoding: 'base64' } })
  const entryAt = async (key) => (await call('kv.list', { key })).entries[0]
  // Whoever changes the key in another way leaves its metadata behind.
  const metadataOf = (entry, meta) => (meta && meta.modRevision === entry?.modRevision ? JSON.parse(textOf(meta.value)) : null)

  function keysOf(given) {
    const name = String(given)
    if (['', '.', '..'].includes(name)) throw new TypeError('"' + name + '" is not allowed as the name of a key')
    if (encoder.encode(name).length > 512) throw new Error('the name of a key may have at most 512 bytes')
    return [keyOf(head, name), keyOf(metaHead, name)]
  }

  function valueOf(entry, options) {
    const type = (typeof options === 'string' ? options : options?.type) ?? 'text'
    if (!['text', 'json', 'arrayBuffer', 'stream'].includes(type)) throw new TypeError('a value has no type ' + type)
    if (entry === undefined) return null
    if (type === 'text' || type === 'json') return (type === 'json' ? JSON.parse : String)(textOf(entry.value))
    const bytes = Uint8Array.fromBase64(entry.value)
    return type === 'stream' ? new Response(bytes).body : bytes.slice().buffer
  }

  const oneOrMany = (read) => async (names, options) =>
    Array.isArray(names) ? new Map(await Promise.all(names.map(async (name) => [name, await read(name, options)]))) : read(names, options)

  return {
    get: oneOrMany(async (name, options) => valueOf(await entryAt(keysOf(name)[0]), options)),
    getWithMetadata: oneOrMany(async (name, options) => {
      const { results } = await call('kv.txn', { success: keysOf(name).map((key) => ({ get: { key } })) })
      const [entry, meta] = results.map(({ get }) => get.entries[0])
      return { value: valueOf(entry, options), metadata: metadataOf(entry, meta), cacheStatus: null }
    }),
    async put(name, value, options) {
      const { expiration, expirationTtl, metadata } = options ?? {}
      const [key, metaKey] = keysOf(name)
      const isBody = typeof value !== 'object' || value instanceof ArrayBuffer || ArrayBuffer.isView(value) || value?.getReader
      if (!isBody) throw new TypeError('a value must be text, bytes or a stream')
      const bytes = await new Response(typeof value === 'object' ? value : String(value)).bytes()
      const meta = metadata === undefined || metadata === null ? undefined : encoder.encode(JSON.stringify(metadata))
      const ttl = expirationTtl ?? (expiration && expiration - Date.now() / 1000)
      if (bytes.length > MAX_VALUE_BYTES || meta?.length > 1024) throw new Error('a value may have 750 kB, and its metadata 1024 bytes')
      if (ttl !== undefined && !(Math.ceil(ttl) >= 60)) throw new Error('a key must last for at least 60 seconds')
      const put = (key, content) => ({ put: { key, value: content.toBase64(), ttl: ttl && Math.ceil(ttl) } })
      await call('kv.txn', { success: [put(key, bytes), meta ? put(metaKey, meta) : { delete: { key: metaKey } }] })
    },
    delete: async (name) => void (await call('kv.txn', { success: keysOf(name).map((key) => ({ delete: { key } })) })),
    async list(options) {
      const [start, limit, after] = [options?.prefix ?? '', options?.limit || 1000, options?.cursor && textOf(options.cursor)]
      if (limit > 1000) throw new Error('a list may have at most 1000 keys')
      const rangeOf = (from) => ({ key: keyOf(from, start), end: keyOf([...from, ...encoder.encode(start), 255], ''), after: after ? keyOf(from, after) : undefined })
      const { entries, more, revision } = await call('kv.list', { ...rangeOf(head), limit, keysOnly: true })
      const [names, metas] = [entries.map(({ key }) => textOf(key, head.length)), new Map()]
      for (let page = { more: names.length > 0, entries: [] }; page.more; ) {
        const range = { key: keyOf(metaHead, names[0]), end: keyOf(metaHead, names.at(-1) + '\0'), after: page.entries.at(-1)?.key }
        page = await call('kv.list', { ...range, revision, limit: 250 })
        for (const meta of page.entries) metas.set(textOf(meta.key, metaHead.length), meta)
      }
      const keys = entries.map((entry, at) => {
        const [name, metadata] = [names[at], metadataOf(entry, metas.get(names[at]))]
        return { name, ...(entry.expires && { expiration: Math.floor(Date.parse(entry.expires) / 1000) }), ...(metadata !== null && { metadata }) }
      })
      return { keys, list_complete: !more, ...(more && { cursor: keyOf([], names.at(-1)) }), cacheStatus: null }
    },
  }
}
