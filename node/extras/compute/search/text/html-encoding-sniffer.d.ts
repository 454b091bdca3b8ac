// The library has no types, and those of DefinitelyTyped describe its version 3.
declare module 'html-encoding-sniffer' {
  export default function sniff(
    bytes: Uint8Array,
    options: { defaultEncoding: string; maxPrescanBytes: number },
  ): string
}
