import { type AddressInfo, createServer } from 'node:net';
import { describe, expect, it } from 'vitest';
import {
  findExposedAddresses,
  isListeningOn,
  readListenAddresses,
} from '../../../scripts/emulators/ports.ts';

describe('the addresses that an emulator listens on', () => {
  it.each([
    ['every address', '00000000:1F90', true],
    ['an address of the network', '0A01A8C0:1F90', true],
    ['every address in IPv6', '00000000000000000000000000000000:1F90', true],
    ['the loopback', '0100007F:1F90', false],
    ['another address of the loopback', '0200007F:1F90', false],
    ['the loopback in IPv6', '00000000000000000000000001000000:1F90', false],
    ['the IPv4 loopback in IPv6', '0000000000000000FFFF00000100007F:1F90', false],
  ])('count as exposed unless they are loopback addresses: %s', (_, address, isOpen) => {
    expect(findExposedAddresses([address])).toEqual(isOpen ? [address] : []);
  });

  it('are read from the kernel on Linux', async () => {
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const { port } = server.address() as AddressInfo;

    const addresses = readListenAddresses(process.pid);
    const ownership = [isListeningOn(process.pid, port), isListeningOn(process.ppid, port)];

    server.close();
    const isLinux = process.platform === 'linux';
    expect(ownership).toEqual([true, !isLinux]);
    const address = `0100007F:${port.toString(16).toUpperCase().padStart(4, '0')}`;
    expect(addresses.includes(address)).toBe(isLinux);
  });
});
