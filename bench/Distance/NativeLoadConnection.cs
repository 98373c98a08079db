using DEngine.Bench.Etcd.Systems;
using DEngine.Protocol.Messages;

namespace DEngine.Bench.Distance;

internal sealed class NativeLoadConnection(string endpoint) : IStoreConnection
{
    private readonly DEngineClient _client = LoadCallers.OpenClient(endpoint);

    public Task PutAsync(byte[] key, byte[] value) => _client.PutAsync(key, value).AsTask();

    public async Task GetAsync(byte[] key, int valueBytes)
    {
        if ((await _client.GetAsync(key, ReadConsistency.Linearizable))?.Value.Length != valueBytes) throw new InvalidDataException("A get returned no value.");
    }

    public async Task WatchAsync(byte[] key, long fromRevision, int events)
    {
        await foreach (WatchBatch batch in _client.WatchAsync(KeyRange.Key(key), new KeyWatchOptions { FromRevision = fromRevision, WithProgress = true }))
        {
            if ((events -= batch.Events.Count) <= 0) return;
        }

        throw new InvalidDataException("A watch ended without a reason.");
    }

    public ValueTask DisposeAsync() => _client.DisposeAsync();
}
