using System.Diagnostics;
using System.Runtime.CompilerServices;
using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Systems;
using DEngine.Protocol.Messages;

namespace DEngine.Bench.Etcd.Measuring;

/// <summary>Single-threaded reads that need no other node, either from the embedded leader or from a plain dictionary with the same keys and values.</summary>
internal static class LocalReads
{
    private static readonly Lazy<Func<byte[], int?>> Bare = new(() => FromDictionary(LoadCallers.Keys));

    /// <summary>Performs the reads. A failed read aborts the run.</summary>
    public static LoadOutcome Run(LoadRequest request, IKeyValueClient client)
    {
        Func<byte[], int?> read = request.Case.Operation switch
        {
            LoadOperation.LocalDictionary => Bare.Value,
            LoadOperation.LocalLease => FromEngine(client, ReadConsistency.Lease),
            _ => FromEngine(client, ReadConsistency.Eventual),
        };
        long begun = Stopwatch.GetTimestamp();
        Read(read, request.Case.Operation == LoadOperation.LocalHot ? 1 : request.Case.Keys, request.Requests);
        return new LoadOutcome(Stopwatch.GetElapsedTime(begun).TotalSeconds, Latencies: [], Failed: 0, Error: null);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static void Read(Func<byte[], int?> read, int keyCount, int reads)
    {
        Keys keys = LoadCallers.Keys;
        Random random = Random.Shared;
        for (int i = 0; i < reads; i++) keys.CheckRead(read(keys.Bytes[random.Next(keyCount)]));
    }

    private static Func<byte[], int?> FromEngine(IKeyValueClient client, ReadConsistency consistency) => key =>
    {
        ValueTask<KeyValueEntry?> entry = client.GetAsync(key, consistency);
        return (entry.IsCompleted ? entry.Result : entry.AsTask().GetAwaiter().GetResult())?.Value.Length;
    };

    private static Func<byte[], int?> FromDictionary(Keys keys)
    {
        // Copy the keys and values, as a store does. With the caller's own arrays, the comparison would find its key in the CPU cache.
        Dictionary<byte[], byte[]> dictionary = keys.Bytes.ToDictionary(key => key.ToArray(), _ => keys.Value.ToArray(), new BytesComparer());
        return key => dictionary.TryGetValue(key, out byte[]? value) ? value.Length : null;
    }

    private sealed class BytesComparer : IEqualityComparer<byte[]>
    {
        public bool Equals(byte[]? x, byte[]? y) => x.AsSpan().SequenceEqual(y);

        public int GetHashCode(byte[] bytes)
        {
            var hash = new HashCode();
            hash.AddBytes(bytes);
            return hash.ToHashCode();
        }
    }
}
