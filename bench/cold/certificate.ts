import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';

export interface Certificate {
  readonly key: string;
  readonly cert: string;
  /** The file that holds `cert`. */
  readonly path: string;
}

/** Lets OpenSSL create a self-signed certificate for 127.0.0.1. */
export function createCertificate(folder: string): Certificate {
  const [keyPath, path] = [resolve(folder, 'key.pem'), resolve(folder, 'cert.pem')];
  const request = 'req -x509 -newkey rsa:2048 -nodes -days 1 -subj /CN=bench'.split(' ');
  const files = ['-keyout', keyPath, '-out', path];
  execFileSync('openssl', [...request, '-addext', 'subjectAltName=IP:127.0.0.1', ...files], {
    stdio: 'pipe',
  });
  return { key: readFileSync(keyPath, 'utf8'), cert: readFileSync(path, 'utf8'), path };
}
