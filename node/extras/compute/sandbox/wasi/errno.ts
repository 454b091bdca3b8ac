export const ERRNO = {
  BADF: 8,
  EXIST: 20,
  FAULT: 21,
  ILSEQ: 25,
  INVAL: 28,
  ISDIR: 31,
  LOOP: 32,
  MFILE: 33,
  NAMETOOLONG: 37,
  NOENT: 44,
  NOSYS: 52,
  NOTDIR: 54,
  NOTEMPTY: 55,
  NOTSOCK: 57,
  NOTSUP: 58,
  PERM: 63,
  ROFS: 69,
  SPIPE: 70,
  NOTCAPABLE: 76,
} as const

/** A system call's failure. It is no Error, because programs cause many and a stack trace is costly. */
export class Errno {
  readonly name: keyof typeof ERRNO

  constructor(name: keyof typeof ERRNO) {
    this.name = name
  }
}

export function fail(name: keyof typeof ERRNO): never {
  throw new Errno(name)
}
