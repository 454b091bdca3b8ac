const ENDINGS = {
  image: 'png jpg jpeg gif webp avif svg heic bmp tif tiff ico',
  audio: 'mp3 m4a ogg oga opus flac wav aac',
  video: 'mp4 m4v webm mov mkv avi',
  text: 'txt md markdown rst log',
  document: 'pdf doc docx odt rtf epub ppt pptx odp html htm',
  table: 'csv tsv xls xlsx ods parquet',
  archive: 'zip tar gz tgz bz2 xz zst 7z rar car iso',
  code: 'js mjs ts json py rs go c h cpp java sh css xml yaml yml toml sql wasm',
}

/** `data` is pinned content that is no file, or of which nothing is known yet. */
export type Kind = keyof typeof ENDINGS | 'folder' | 'private' | 'file' | 'link' | 'glyph' | 'event' | 'data'

const BY_ENDING = new Map(
  Object.entries(ENDINGS).flatMap(([kind, endings]) => endings.split(' ').map((ending) => [ending, kind as Kind])),
)

export function kindOfFile(name: string): Kind {
  return BY_ENDING.get(/\.([^.]+)$/.exec(name)?.[1]?.toLowerCase() ?? '') ?? 'file'
}

/** @param type - as the node calls it */
export function kindOf(type: 'file' | 'raw' | 'directory' | 'symlink', name: string): Kind {
  return type === 'directory' ? 'folder' : type === 'symlink' ? 'link' : kindOfFile(name)
}
