/** The keys of a plan below which any text may be a password. The last two are sai3-bench's, and have variables too. */
export const PRIVATE_KEYS: readonly string[] = [
  'env',
  'inherited_env',
  'headers',
  'tags',
  'command',
  'args',
  'job',
  'distributed_env',
  'deployment',
]
