using System.Numerics;

namespace DEngine.Simulation.Checking;

internal enum ConfigurationAddResult
{
    New,
    Known,
    Full,
}

/// <summary>
/// Stores the configurations that the linearizability search has already explored without success. The search places steps (operations) one by one into a
/// sequential order. A required step must be placed, and an optional one, whose outcome is unknown, may be left out. A configuration consists of the required
/// steps that are placed, the resulting state, and the optional steps used. Configurations are compared exactly, never by hash alone, because a collision
/// would cause a wrong verdict.
/// </summary>
internal sealed class ConfigurationTable(int configurationsMax, OptionalSets sets)
{
    // The bitmap of placed steps usually has few 64-bit words. This limit stops a history with very long-running operations from using all memory.
    private const int WordsPerConfigurationMax = 4;
    private const int BucketsMin = 1024;

    private int[] _buckets = new int[BucketsMin];
    private Entry[] _entries = new Entry[BucketsMin];
    private ulong[] _words = new ulong[BucketsMin];
    private int _count;
    private int _wordCount;

    /// <summary>The total number of configurations ever stored. <see cref="Clear"/> does not reset it.</summary>
    public long Total { get; private set; }

    /// <summary>
    /// Adds a configuration, unless the table has one with the same placed steps and state whose used optional steps are a subset of this one's.
    /// </summary>
    /// <param name="hash">The hash of the set of placed required steps.</param>
    /// <param name="state">The value of the key.</param>
    /// <param name="used">The optional steps used.</param>
    /// <param name="base">The start of the window, in 64-bit words. Every required step whose index is below 64 times this value is placed.</param>
    /// <param name="window">A bitmap of the placed steps from the start of the window, up to the last nonzero word.</param>
    public ConfigurationAddResult TryAdd(ulong hash, int state, int used, int @base, ReadOnlySpan<ulong> window)
    {
        hash = Mixing.Mix(hash ^ ((ulong)(uint)state << 20));
        for (int i = _buckets[Bucket(hash)] - 1; i >= 0; i = _entries[i].Next)
        {
            ref readonly Entry entry = ref _entries[i];
            if (entry.Hash == hash && entry.State == state && entry.Base == @base
                && _words.AsSpan(entry.Start, entry.Length).SequenceEqual(window) && sets.IsSubset(entry.Used, used))
            {
                return ConfigurationAddResult.Known;
            }
        }

        long wordsMax = Math.Min((long)configurationsMax * WordsPerConfigurationMax, Array.MaxLength / 2);
        if (_count >= configurationsMax || _wordCount + window.Length + sets.Words > wordsMax)
            return ConfigurationAddResult.Full;

        Reserve(window.Length);
        window.CopyTo(_words.AsSpan(_wordCount));
        ref int bucket = ref _buckets[Bucket(hash)];
        _entries[_count] = new Entry(hash, state, used, @base, _wordCount, window.Length, bucket - 1);
        _wordCount += window.Length;
        bucket = ++_count;
        Total++;
        return ConfigurationAddResult.New;
    }

    /// <summary>Removes all configurations. Called when the search has passed a point to which it never backtracks.</summary>
    public void Clear()
    {
        // Clearing only the used buckets is cheap when few configurations are stored, which is when this method is called often.
        for (int i = 0; i < _count; i++)
            _buckets[Bucket(_entries[i].Hash)] = 0;
        _count = 0;
        _wordCount = 0;
    }

    private int Bucket(ulong hash) => (int)(hash & (ulong)(_buckets.Length - 1));

    private void Reserve(int words)
    {
        if (_wordCount + words > _words.Length)
            Array.Resize(ref _words, (int)BitOperations.RoundUpToPowerOf2((uint)(_wordCount + words)));
        if (_count < _entries.Length)
            return;

        Array.Resize(ref _entries, 2 * _entries.Length);
        _buckets = new int[_entries.Length];
        for (int i = 0; i < _count; i++)
        {
            ref int bucket = ref _buckets[Bucket(_entries[i].Hash)];
            _entries[i] = _entries[i] with { Next = bucket - 1 };
            bucket = i + 1;
        }
    }

    private readonly record struct Entry(ulong Hash, int State, int Used, int Base, int Start, int Length, int Next);
}
