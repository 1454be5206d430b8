/** One example of `--interfaces` between real network namespaces. interfaces.test.ts has the rest. */

import { expect, it } from 'vitest'
import { whyNoNamespaces } from './netns.ts'
import { BOTH, MBIT, rateOf, resultFile, summaryOf, twoCards } from './two-cards.ts'

it.skipIf(whyNoNamespaces() !== null)(
  'two cards in one subnet are refused, and both are full after the advice',
  { timeout: 120_000 },
  async () => {
    await using site = await twoCards()
    const line = `load s3://bucket/dir/ get --size 64k --count 8 --concurrency 20 --duration 7s ${BOTH}`

    const { printed } = await site.takeAdvice(line)
    expect(printed).toContain('Requests from eth1 (10.77.0.101) to 10.77.0.254 would leave through eth0')
    expect(printed).toContain('BAD_INTERFACE')

    const ran = await site.run(line)
    // A card can't carry more data than 96 % of its speed, because packets have headers.
    expect(rateOf(summaryOf(ran), 'get')).toBeGreaterThan((1.8 * 0.96 * MBIT * 1e6) / 8)
    expect(ran.printed).toContain('the link of the client (eth0+eth1, 0.04 Gb/s)')
    expect(ran.printed).toMatch(/get agent-1 eth0 2\.\d+ MiB\/s .* get agent-1 eth1 2\.\d+ MiB\/s/)
    expect(resultFile(ran, 'report.html')).toContain('Traffic by network interface')
  },
)
