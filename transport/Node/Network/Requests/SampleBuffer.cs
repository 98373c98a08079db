using System.Runtime.CompilerServices;

namespace DEngine.Network.Requests;

/// <summary>A sampled request, which represents others like it.</summary>
/// <param name="Weight">The number of requests, bytes, ticks or errors that the sample represents.</param>
/// <param name="Method">The name of the request's method.</param>
/// <param name="User">The caller's user name, or null if the caller is not authenticated.</param>
/// <param name="Origin">The caller's address.</param>
/// <param name="Key">The first <see cref="SampleBuffer.KeyBytesMax"/> bytes of the request's key.</param>
internal readonly record struct LoadSample(double Weight, string Method, string? User, string Origin, byte[] Key);

/// <summary>
/// Samples one measure, such as bytes, for one time slice, in fixed memory and without a lock. An amount is sampled with the probability amount / threshold,
/// and its weight is the larger of the two, so every sum of weights is an unbiased estimate (threshold sampling). With a threshold of 0, everything is sampled,
/// and the sums are exact. Thread-safe.
/// </summary>
internal sealed class SampleBuffer
{
    public const int KeyBytesMax = 96;

    /// <summary>The target number of samples in a slice. The threshold is derived from the load in the previous slice.</summary>
    private const int SamplesWanted = 400;

    /// <summary>
    /// If more than half of the slots are used, the load has risen. Each further sample then represents a 48th of the sum before it, so the other half of the
    /// slots is enough for 40,000 times that load.
    /// </summary>
    private const int Capacity = 1024, GrowthDivisor = 48;

    /// <summary>The slots are allocated for the first sample, so an idle node has none.</summary>
    private Slot[]? _slots;

    private double _threshold;
    private long _sum;
    private int _taken;

    public double Threshold => Volatile.Read(ref _threshold);

    /// <summary>The threshold for the next slice, if the load stays as it is.</summary>
    public double NextThreshold
    {
        get
        {
            double offers = 0;
            foreach (ref Slot slot in Filled) offers += slot.Weight == 0 ? 0 : slot.Weight / slot.Amount;
            return offers > SamplesWanted ? (double)Interlocked.Read(ref _sum) / SamplesWanted : 0;
        }
    }

    private Span<Slot> Filled => Volatile.Read(ref _slots) is { } slots ? slots.AsSpan(0, Math.Min(Volatile.Read(ref _taken), Capacity)) : [];

    /// <param name="amount">The amount, which must be greater than 0.</param>
    /// <param name="threshold">The <see cref="Threshold"/> with which the sample was chosen.</param>
    /// <param name="method">See <see cref="LoadSample"/>.</param>
    /// <param name="user">See <see cref="LoadSample"/>.</param>
    /// <param name="origin">See <see cref="LoadSample"/>.</param>
    /// <param name="key">The key, which is copied.</param>
    public void Add(long amount, double threshold, string method, string? user, string origin, ReadOnlySpan<byte> key)
    {
        double weight = Math.Max(amount, threshold);
        long sum = Interlocked.Add(ref _sum, (long)Math.Round(weight));
        int at = Interlocked.Increment(ref _taken) - 1;
        if (at >= Capacity / 2) Volatile.Write(ref _threshold, Math.Max(threshold, (double)sum / GrowthDivisor));
        if (at >= Capacity) return;
        ref Slot slot = ref LazyInitializer.EnsureInitialized(ref _slots, static () => new Slot[Capacity])[at];
        (slot.Amount, slot.Method, slot.User, slot.Origin, slot.KeyLength) = (amount, method, user, origin, Math.Min(key.Length, KeyBytesMax));
        key[..Math.Min(key.Length, KeyBytesMax)].CopyTo(slot.Key);
        Volatile.Write(ref slot.Weight, weight);
    }

    public void CopyTo(List<LoadSample> samples)
    {
        foreach (ref Slot slot in Filled)
        {
            if (Volatile.Read(ref slot.Weight) is > 0 and var weight)
                samples.Add(new(weight, slot.Method, slot.User, slot.Origin, slot.Key[..slot.KeyLength].ToArray()));
        }
    }

    /// <summary>Clears the buffer for a new slice. Call it only long after its previous slice has ended, and never during <see cref="CopyTo"/>.</summary>
    public void Reset(double threshold)
    {
        Filled.Clear();
        (_threshold, _sum, _taken) = (threshold, 0, 0);
    }

    private struct Slot
    {
        /// <summary>The weight is written last, so 0 means that the slot is not filled yet.</summary>
        public double Weight;
        public long Amount;
        public string Method;
        public string? User;
        public string Origin;
        public int KeyLength;
        public KeyBytes Key;
    }

    [InlineArray(KeyBytesMax)]
    private struct KeyBytes
    {
        private byte _first;
    }
}
