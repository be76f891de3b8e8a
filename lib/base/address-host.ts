/** Returns the host in a member's address, which need not be a URL. */
export const hostOf = (address: string): string => /^(?:\w+:\/\/)?(\[.*?\]|[^:/]*)/.exec(address)?.[1] ?? ''
