using System.Diagnostics;
using System.Runtime.CompilerServices;
using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Systems;
using DEngine.Protocol.Messages;

namespace DEngine.Bench.Etcd.Measuring;

/// <summary>Reads on one thread that need no other node, from the embedded leader or from a bare dictionary with the same keys and values.</summary>
internal static class LocalReads
{
    /// <summary>Reading the clock for each read would cost a noticeable part of it.</summary>
    private const int ReadsPerClock = 1000;

    public static Sample Measure(LoadOrder order, IKeyValueClient client)
    {
        Keys keys = Callers.Keys;
        Func<byte[], int?> read = order.Case.Operation switch
        {
            Operation.LocalDictionary => FromDictionary(keys),
            Operation.LocalLease => FromEngine(client, ReadConsistency.Lease),
            _ => FromEngine(client, ReadConsistency.Eventual),
        };
        int keyCount = order.Case.Operation == Operation.LocalHot ? 1 : keys.Bytes.Length;
        Run(read, keyCount, order.WarmUp);
        var others = new OthersMeter(order.NodesTime);
        double perSecond = Run(read, keyCount, order.Window);
        return new Sample(order.Case.Name, new Dictionary<string, double> { [Figure.PerSecond] = perSecond }, others.Read());
    }

    /// <summary>Reads a second. A read that fails ends the run.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static double Run(Func<byte[], int?> read, int keyCount, TimeSpan duration)
    {
        Keys keys = Callers.Keys;
        long begun = Stopwatch.GetTimestamp(), count = 0;
        Random random = Random.Shared;
        for (; Stopwatch.GetElapsedTime(begun) < duration; count += ReadsPerClock)
        {
            for (int i = 0; i < ReadsPerClock; i++) keys.CheckRead(read(keys.Bytes[random.Next(keyCount)]));
        }

        return count / Stopwatch.GetElapsedTime(begun).TotalSeconds;
    }

    private static Func<byte[], int?> FromEngine(IKeyValueClient client, ReadConsistency consistency) => key =>
    {
        ValueTask<KeyValueEntry?> entry = client.GetAsync(key, consistency);
        return (entry.IsCompleted ? entry.Result : entry.AsTask().GetAwaiter().GetResult())?.Value.Length;
    };

    private static Func<byte[], int?> FromDictionary(Keys keys)
    {
        // Copies, as a store has: with the caller's own arrays the comparison would find its key in the cache.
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
