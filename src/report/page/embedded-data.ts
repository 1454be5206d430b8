/** The data that the page contains. Large data is packed. */

/** Calls `show` with the data that is embedded in the page, after unpacking it if needed. Does nothing if the page has no data. */
export function withData<Data>(show: (data: Data) => void): void {
  const element = document.getElementById('data')
  if (element === null) return
  const text = element.textContent ?? ''
  if (element.dataset.encoding === 'gzip') unpack<Data>(text).then(show)
  else show(JSON.parse(text))
}

async function unpack<Data>(text: string): Promise<Data> {
  const packed = atob(text)
  const bytes = new Uint8Array(packed.length)
  for (let at = 0; at < packed.length; at++) bytes[at] = packed.charCodeAt(at)
  return await new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream('gzip'))).json()
}
