namespace DEngine.Bench.Workloads;

/// <summary>The default sizes in the benchmarks.</summary>
internal static class Sizes
{
    /// <summary>The size in bytes of an entry's payload, and of a value.</summary>
    public const int Payload = 100;

    /// <summary>The number of entries in a large append request.</summary>
    public const int AppendEntries = 16;

    /// <summary>The number of entries that one sync covers, which is the threshold of the example's flush policy.</summary>
    public const int SyncThreshold = 100;

    /// <summary>The number of keys in a store.</summary>
    public const int Keys = 10_000;
}
