// npm's etcd3 at all nodes (argument: HOST:PORT,...). The test kills the leader when this prints "ready", and then answers with a line.
const assert = require('node:assert/strict');
const { once } = require('node:events');
const { setTimeout: sleep } = require('node:timers/promises');
const { Etcd3, EtcdLockFailedError, isRecoverableError } = require('etcd3');

// The library leaves it to its caller to repeat a call that went to a dead node.
async function repeat(call) {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (!isRecoverableError(error)) throw error;
      await sleep(100);
    }
  }
}

async function main() {
  const client = new Etcd3({ hosts: process.argv[2].split(',') });
  const seen = [];
  const watcher = await client.watch().prefix('app/').create();
  watcher.on('put', kv => seen.push(`put ${kv.key}=${kv.value}`)).on('delete', kv => seen.push(`delete ${kv.key}`));

  await client.put('app/a').value('1');
  const lease = client.lease(30);
  lease.on('lost', error => assert.fail(error));
  await lease.put('app/b').value('2');
  assert.ok((await client.if('app/a', 'Value', '==', '1').then(client.put('app/a').value('3')).commit()).succeeded);
  const lock = await client.lock('report').ttl(30).acquire();
  const campaign = client.election('chief', 30).campaign('one');
  await once(campaign, 'elected');

  console.log('ready');
  await once(process.stdin, 'data');

  await once(lease, 'keepaliveSucceeded');
  assert.deepEqual(await repeat(() => client.getAll().prefix('app/').strings()), { 'app/a': '3', 'app/b': '2' });
  await assert.rejects(repeat(() => client.lock('report').acquire()), EtcdLockFailedError);
  await repeat(() => lock.release());
  assert.equal((await repeat(() => client.election('chief').observe())).leader(), 'one');
  await repeat(() => lease.revoke());
  await repeat(() => client.stm().transact(async tx => tx.put('app/a').value(await tx.get('app/a').number() + 1)));

  while (seen.length < 5) await sleep(20);
  assert.deepEqual(seen, ['put app/a=1', 'put app/b=2', 'put app/a=3', 'delete app/b', 'put app/a=4']);
  console.log('done');
  process.exit(0);
}

main();
