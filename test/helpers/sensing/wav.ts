export function chunk(id: string, body: Buffer, size = body.length): Buffer {
  const head = Buffer.from(`${id}    `)
  head.writeUInt32LE(size, 4)
  return Buffer.concat([head, body, Buffer.alloc(body.length % 2)])
}

/** Makes a WAV file of a tone at half of full scale. Each channel is a quarter of a cycle behind the one before. */
export function makeWav(options: Record<string, any> = {}): Buffer {
  const { rate = 1000, seconds = 1, hz = 50, channels = 1, bits = 16, width = bits / 8, codec = 1 } = options
  const { isExtensible = false, isRf64 = false, before = [], after = [], size } = options
  const data = Buffer.alloc(rate * seconds * channels * width)
  for (let k = 0; k < data.length / width; k++) {
    const value = 0.5 * Math.cos(2 * Math.PI * ((hz * Math.floor(k / channels)) / rate - (k % channels) / 4))
    if (codec === 3) data[bits === 32 ? 'writeFloatLE' : 'writeDoubleLE'](value, k * width)
    else if (bits === 8) data[k] = Math.round(128 + 128 * value)
    else data.writeIntLE(Math.round(value * 2 ** (bits - 1)), k * width, width)
  }
  const format = Buffer.alloc(40)
  const words = { 0: isExtensible ? 0xfffe : codec, 2: channels, 12: channels * width, 14: bits, 16: 22, 24: codec }
  for (const [at, word] of Object.entries(words)) format.writeUInt16LE(word, Number(at))
  format.writeUInt32LE(rate, 4)
  const declared = isRf64 ? 0xffffffff : size
  const fmt = chunk('fmt ', format.subarray(0, isExtensible ? 40 : 16))
  const chunks = Buffer.concat([...before, fmt, chunk('data', data, declared), ...after])
  const sizes = Buffer.alloc(28)
  sizes.writeUInt32LE(40 + chunks.length, 0)
  sizes.writeUInt32LE(data.length, 8)
  const body = Buffer.concat([Buffer.from('WAVE'), ...(isRf64 ? [chunk('ds64', sizes)] : []), chunks])
  return chunk(isRf64 ? 'RF64' : 'RIFF', body, declared === undefined ? undefined : Math.min(declared + 36, 0xffffffff))
}
