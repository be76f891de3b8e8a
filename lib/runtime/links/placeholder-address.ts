/**
 * Whether this looks like the address of a member without a transport, such as `local:8468c68e`. The member keeps it in
 * the configuration for a while after it has received a transport. A custom transport may have real addresses like it.
 */
export const isPlaceholder = (address: string): boolean => /^local:[\da-f]{8}$/.test(address)
