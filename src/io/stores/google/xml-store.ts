/** Google's XML API, which takes most requests of S3. */

import { type Diagnostic, diagnostic } from '../../shared/results/diagnostics.ts'
import type { OpOptions } from '../../shared/types.ts'
import { type Header, withValues } from '../http/checksum.ts'
import type { StoreParts } from '../http/store.ts'
import type { S3Settings } from '../s3/settings.ts'
import { type Dialect, S3Store } from '../s3/store.ts'

const GOOGLE: Dialect = {
  mayRefuseBatches: true,
  versionKey: 'generation',
  // Without it, Google lists versions in a format of its own, with other markers for the next page.
  versionHeaders: [['x-amz-interop-list-objects-format', 'enabled']],
}

export class XmlStore extends S3Store {
  constructor(parts: StoreParts, settings: S3Settings) {
    super(parts, settings, GOOGLE)
  }

  protected override headersToCreate({ storageClass }: OpOptions): Header[] {
    return withValues({ 'x-amz-storage-class': storageClass })
  }

  /** Google has no delete markers. */
  protected override mayKeepVersions(): boolean {
    return true
  }

  override async createBucket(note: (found: Diagnostic) => void): Promise<void> {
    await super.createBucket(note)
    note(diagnostic('SOFT_DELETE', { bucket: `gs://${this.layout.bucket}` }))
  }
}
