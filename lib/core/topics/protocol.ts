/** What the state machine and its clients both know about a topic's node. */

/** How long a topic's last message is retained, so that a reconnecting subscriber can detect missed messages. */
export const messageTtlMs = 600_000
