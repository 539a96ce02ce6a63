// SPDX-License-Identifier: Apache-2.0
//
// Uses a cluster through npm's etcd3 while its members are killed and restarted. The exit code is 1
// after a wrong response.
'use strict';

const assert = require('assert');
const { once } = require('events');
const { readFileSync } = require('fs');
const { Etcd3, EtcdLockFailedError } = require('etcd3');

const { CACERT, CERT, ENDPOINTS, KEY, PASSWORD, SCHEME } = process.env;
// Node.js refuses an IP address as the name of a TLS server.
const names = SCHEME === 'https' ? ENDPOINTS.replaceAll('127.0.0.1', 'localhost') : ENDPOINTS;
const hosts = names.split(',').map((endpoint) => `${SCHEME}://${endpoint}`);
const credentials = SCHEME === 'https' ? {
  rootCertificate: readFileSync(CACERT),
  privateKey: readFileSync(KEY),
  certChain: readFileSync(CERT),
} : undefined;
const auth = PASSWORD ? { username: 'app', password: PASSWORD } : undefined;
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

// No circuit breaker: if its trial call has an expired token, the repeated call waits for the
// trial, and so for ever.
const faultHandling = { host: () => ({ execute: async (call) => call() }) };
const connect = () => new Etcd3({ hosts, credentials, auth, dialTimeout: 3000, faultHandling });

// Repeats a call until it succeeds, because members are killed. Only for calls that may run twice.
async function insist(what, call) {
  for (const end = Date.now() + 20000; ;) {
    try {
      return await call();
    } catch (error) {
      if (error instanceof assert.AssertionError) throw error;
      if (Date.now() > end) throw new Error(`${what}: ${error.message}`);
      await sleep(100);
    }
  }
}

async function keyValue(client) {
  await insist('put', () => client.put('npm/a').value('1'));
  assert.strictEqual(await insist('get', () => client.get('npm/a').string()), '1');
  assert.deepStrictEqual(await insist('all', () => client.getAll().prefix('npm/').strings()),
    { 'npm/a': '1' });
  const changed = await insist('txn', () => client.if('npm/a', 'Value', '==', '1')
    .then(client.put('npm/b').value('2')).else(client.get('npm/a')).commit());
  assert.strictEqual(changed.succeeded, true);
  await insist('delete', () => client.delete().prefix('npm/'));
}

// Every change must be reported in order, although members are killed.
async function watch(client) {
  const told = [];
  let next = Number((await insist('get', () => client.get('npm/w/key').exec())).header.revision) + 1;
  let failure;
  const start = () => {
    // It is not cancelled, because the client never ends a cancel whose member is killed.
    const watcher = connect().watch().prefix('npm/w/').startRevision(next).watcher();
    watcher.on('put', (datum) => {
      told.push(Number(datum.value.toString()));
      next = Number(datum.mod_revision) + 1;
    });
    // A client reconnects its watch with the old token. If that has expired, the client can never
    // watch again.
    watcher.on('error', (error) => {
      if (/invalid auth token/.test(error.message)) start();
      else failure = error;
    });
  };
  start();
  const wrote = [];
  for (let i = 0; i < 100; i++) {
    // A repeated put may be applied twice, so its number may come twice.
    await insist('put', () => client.put('npm/w/key').value(i));
    wrote.push(i);
    await sleep(80);
  }
  for (const end = Date.now() + 20000; told[told.length - 1] !== 99 && Date.now() < end;) {
    await sleep(50);
  }
  assert.ifError(failure);
  assert.deepStrictEqual([...new Set(told)], wrote, 'what the watcher was told');
  assert.ok(told.every((value, i) => i === 0 || value >= told[i - 1]), 'in order');
}

async function lease(client) {
  const kept = await insist('grant', async () => {
    const granted = client.lease(5);
    await granted.grant();
    return granted;
  });
  await insist('put with a lease', () => kept.put('npm/lease').value('kept'));
  for (const end = Date.now() + 9000; Date.now() < end; await sleep(200)) {
    // The client gets a new token only after a call that is not a stream was refused.
    assert.strictEqual(await insist('get', () => client.get('npm/lease').string()), 'kept',
      'a lease that is kept alive');
  }
  await insist('revoke', () => kept.revoke().catch((error) => {
    // If a kill takes the answer, the next attempt finds no lease.
    if (!error.message.includes('requested lease not found')) throw error;
  }));
  assert.strictEqual(await insist('get', () => client.get('npm/lease').string()), null,
    'a lease that was revoked');
}

async function lock(client) {
  let inside = 0;
  const holders = [];
  const hold = async (name) => {
    for (const end = Date.now() + 30000; ;) {
      try {
        await client.lock('npm/lock').ttl(10).do(async () => {
          inside++;
          assert.strictEqual(inside, 1, 'one holder at a time');
          await sleep(100);
          inside--;
          holders.push(name);
        });
        return;
      } catch (error) {
        if (error instanceof assert.AssertionError) throw error;
        if (Date.now() > end) throw error;
        await sleep(200);
      }
    }
  };
  await Promise.all(['a', 'b', 'c'].map(hold));
  assert.strictEqual(new Set(holders).size, 3);
  assert.ok(EtcdLockFailedError);
}

async function election(client) {
  await insist('election', async () => {
    // A new name, because an attempt that has failed may still lead.
    const race = client.election(`npm/election/${Date.now()}`, 5);
    const first = race.campaign('first');
    await once(first, 'elected');
    assert.strictEqual(await race.leader(), 'first');
    await first.resign();
  });
}

// Tokens must last 5 seconds. The client logs in again, and its watch continues.
async function expiredToken(client) {
  const watcher = await client.watch().key('npm/expiry').create();
  const reported = once(watcher, 'put');
  await sleep(7000);
  await client.put('npm/expiry').value('1');
  assert.strictEqual((await reported)[0].value.toString(), '1');
  await watcher.cancel();
}

// An administrator takes the right of the client away, and gives it back.
async function changedRights(client) {
  const root = new Etcd3({ hosts, credentials, auth: { ...auth, username: 'root' } });
  const watcher = await client.watch().key('npm/right').create();
  const ended = new Promise((resolve) => watcher.on('error', resolve));
  await root.user('app').removeRole('app');
  assert.match((await ended).message, /permission denied/);
  await assert.rejects(client.put('npm/right').value('1').exec(), /permission denied/);
  await root.user('app').addRole('app');
  await client.put('npm/right').value('2');
  root.close();
}

async function main() {
  const client = connect();
  let steps = { keyValue, watch, lease, lock, election };
  if (process.env.CHANGE_RIGHTS) steps = { changedRights };
  if (process.env.EXPIRE_TOKEN) steps = { expiredToken };
  for (const [name, step] of Object.entries(steps)) {
    await step(client);
    console.log(`${name}: as it should be`);
  }
  client.close();
}

// Node ends by itself if it waits for a promise that nothing can resolve any more.
process.on('beforeExit', () => {
  console.error('a step has not ended');
  process.exit(1);
});
main().then(() => process.exit(0), (error) => {
  console.error(error);
  process.exit(1);
});
