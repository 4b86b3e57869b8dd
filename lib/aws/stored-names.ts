// Lambda allows 4 KB of environment variables, which the queue addresses of about 15 jobs would fill. So a map in a
// variable may have an entry such as `"*": "settings/1f3a….json"`, which is the key of an S3 object with further
// entries.

import { unavailable } from '../core/failures/failure.ts';
import { type Bucket, readText } from '../core/ports/bucket.ts';
import { storedNames } from '../core/stored/s3-keys.ts';
import { isTextMap } from '../core/values/fields.ts';
import { tryParseJson } from '../core/values/json.ts';
import type { NameMap } from './settings.ts';

/**
 * Replaces the entry `*` of a map with the entries of its object. The map's own entries take precedence.
 *
 * @throws Failure `setting-missing` if the object can't be read, or `setting-malformed`
 */
export async function loadNames(names: NameMap, getBucket: () => Bucket): Promise<NameMap> {
  const { [storedNames.entry]: key, ...ownNames } = names;
  if (key === undefined) return names;
  const text = await readText(getBucket(), key).catch((cause: unknown) => {
    const message = `lanekeeper can't read its settings from the S3 object ${key} (${String(cause)}). Check that the object exists, and that your role may call s3:GetObject on it`;
    throw unavailable('setting-missing', message, { cause });
  });
  const stored = tryParseJson(text);
  if (isTextMap(stored)) return { ...stored, ...ownNames };
  throw unavailable(
    'setting-malformed',
    `the S3 object ${key} should hold lanekeeper's settings as a JSON map of strings, but it has other content. If it was overwritten, restore its earlier version`,
  );
}
