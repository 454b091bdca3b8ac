// Bodies of async functions, whose results are the same in Kairos, Node and workerd.

export const COMPUTATIONS = {
  headers: `const h = new Headers([['B', '1'], ['a', ' 2 '], ['b', '3'], ['set-cookie', 'x'], ['set-cookie', 'y']])
    return [[...h], h.get('B'), h.getSetCookie(), await Promise.try(() => h.set('a', 'x\\ny')).catch((e) => e.name)]`,
  bodies: `const r = new Request('http://a/b/../c', { method: 'post', body: new URLSearchParams({ a: 'ü' }) })
    const [copy, json] = [r.clone(), Response.json({ a: 1 }, { status: 201 })]
    return [r.url, r.method, [...(await r.formData())], await r.text().catch((e) => e.name), await copy.text(),
      json.status, [...json.headers], await new Response(json.body).json(), json.bodyUsed]`,
  forms: `const form = new FormData()
    form.append('a"', 'x')
    form.append('f', new Blob(['\\r\\n--', Uint8Array.of(255)], { type: 'a/b' }), 'ü.bin')
    const back = await new Response(form).formData()
    return [back.get('a"'), back.get('f').name, back.get('f').type, [...(await back.get('f').bytes())]]`,
  streams: `const [a, b] = ReadableStream.from(['a\\ud83d', '\\ude00', 'c']).pipeThrough(new TextEncoderStream()).tee()
    const twice = new TransformStream({ transform(c, to) { to.enqueue(c); to.enqueue(c) }, flush: (to) => to.enqueue('!') })
    return [await new Response(a).text(), (await Array.fromAsync(b.pipeThrough(new TextDecoderStream()).pipeThrough(twice))).join()]`,
  cancellation: `const { promise, resolve } = Promise.withResolvers()
    const endless = new ReadableStream({ pull: (to) => to.enqueue(1), cancel: resolve })
    const reader = endless.pipeThrough(new TransformStream()).getReader()
    await reader.read()
    await reader.cancel('enough')
    const failing = new ReadableStream({ pull() { throw new RangeError('x') } })
    return [await promise, await failing.pipeTo(new WritableStream()).catch((e) => e.name)]`,
  signals: `const [one, seen] = [new AbortController(), []]
    const any = AbortSignal.any([one.signal])
    any.addEventListener('abort', ({ type }) => seen.push(type))
    one.abort(); one.abort()
    return [seen, any.aborted, any.reason.name]`,
  crypto: `const bytes = new TextEncoder().encode('a')
    const key = await crypto.subtle.importKey('raw', bytes, { name: 'HMAC', hash: 'SHA-256' }, false, ['sign'])
    return [await crypto.subtle.digest('SHA-256', bytes), await crypto.subtle.sign('HMAC', key, bytes)].map((b) => [...new Uint8Array(b)])`,
  ciphers: `const { subtle } = crypto, bytes = new Uint8Array(16).fill(255), list = (data) => [...new Uint8Array(data)]
    const keyOf = (name, usage) => subtle.importKey('raw', bytes, name, false, [usage])
    const encrypt = async (how) => list(await subtle.encrypt(how, await keyOf(how.name, 'encrypt'), new Uint8Array(40).subarray(3)))
    const derive = async (how) => list(await subtle.deriveBits({ hash: 'SHA-384', salt: bytes, ...how }, await keyOf(how.name, 'deriveBits'), 72))
    return [await encrypt({ name: 'AES-CTR', counter: bytes, length: 8 }), await encrypt({ name: 'AES-CBC', iv: bytes }),
      await encrypt({ name: 'AES-GCM', iv: bytes, additionalData: bytes, tagLength: 96 }),
      await derive({ name: 'HKDF', info: bytes }), await derive({ name: 'PBKDF2', iterations: 10 })]`,
  locales: `const moment = new Date('2026-03-04T23:30:00Z')
    return [new Intl.DateTimeFormat('ja-JP', { dateStyle: 'full', timeZone: 'Asia/Tokyo' }).formatToParts(moment),
      moment.toLocaleDateString('en-GB', { timeZone: 'UTC' }), (1234567.891).toLocaleString('en-IN'), 'i'.toLocaleUpperCase('tr'),
      new Intl.NumberFormat('de-DE', { style: 'currency', currency: 'EUR' }).format(12n), new Intl.PluralRules('pl').select(22),
      ['z', 'ä', 'a10', 'a9'].sort(new Intl.Collator('sv', { numeric: true }).compare), new Intl.ListFormat('fr').format(['a', 'b']),
      new Intl.RelativeTimeFormat('es', { numeric: 'auto' }).format(-1, 'day'), new Intl.Locale('zh-TW').maximize().script,
      Array.from(new Intl.Segmenter('en').segment('e\\u0301!'), ({ segment }) => segment),
      new Intl.Segmenter('en', { granularity: 'word' }).segment('tea time').containing(5)]`,
  encodings: `const parts = new TextDecoder('shift_jis')
    return [new TextDecoder('iso-8859-2').decode(Uint8Array.of(0xb1)), new TextDecoder('utf-16be').decode(Uint8Array.of(0, 65)),
      parts.decode(Uint8Array.of(0x82), { stream: true }) + parts.decode(Uint8Array.of(0xa0)),
      await Promise.try(() => new TextDecoder('none')).catch((e) => e.name)]`,
  compression: `const through = (format) => new Blob(['ü'.repeat(999)]).stream()
      .pipeThrough(new CompressionStream(format)).pipeThrough(new DecompressionStream(format))
    return Promise.all(['gzip', 'deflate', 'deflate-raw'].map((format) => new Response(through(format)).text()))`,
}
