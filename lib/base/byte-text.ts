/** Formats a size for messages, such as "1.5 MiB". */
export function bytesText(bytes: number): string {
  const mib = bytes / 2 ** 20
  return mib < 1 ? `${Math.ceil(bytes / 1024)} KiB` : `${Number(mib.toFixed(mib < 10 ? 1 : 0))} MiB`
}

export const hexOf = (bytes: Uint8Array): string =>
  Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')
