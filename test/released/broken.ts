/** The fixtures of write-broken.ts. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { deserialize, serialize } from 'node:v8'
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib'

type Files = readonly (readonly [name: string, bytes: Buffer])[]

export const urlCount = 140_000
export const urlOf = (n: number): string => `https://shop.example/p/${n}?ref=`.padEnd(260, 'x')

export const catalogSize = 68_000
export const catalogPath = (n: number): string => `/catalog/${n}-`.padEnd(1000, 'x')

export const packFiles = (files: Files): Buffer =>
  brotliCompressSync(serialize(files), {
    params: { [constants.BROTLI_PARAM_QUALITY]: 9, [constants.BROTLI_PARAM_LGWIN]: 24 },
  })

/** Unpacks a fixture into `folder`, and returns that folder. */
export function unpackBroken(name: string, folder: string): string {
  const files: Files = deserialize(brotliDecompressSync(readFileSync(`test/released/0.6.0/broken/${name}.br`)))
  mkdirSync(folder, { recursive: true })
  for (const [file, bytes] of files) writeFileSync(join(folder, file), bytes)
  return folder
}
