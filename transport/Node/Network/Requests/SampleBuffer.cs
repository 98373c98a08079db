using System.Runtime.CompilerServices;

namespace DEngine.Network.Requests;

/// <summary>One request that stands for others like it.</summary>
/// <param name="Weight">The requests, bytes, time or errors that it stands for.</param>
/// <param name="Method">The name of its method.</param>
/// <param name="User">Null: its caller has no login.</param>
/// <param name="Origin">Its caller's address.</param>
/// <param name="Key">The first <see cref="SampleBuffer.KeyBytesMax"/> bytes of its key.</param>
internal readonly record struct LoadSample(double Weight, string Method, string? User, string Origin, byte[] Key);

/// <summary>
/// Samples one measure, such as bytes, for one slice of time, in fixed memory and without a lock. An amount is taken with the probability amount / threshold, and
/// then stands for the larger of the two, so every sum of weights is an unbiased estimate (threshold sampling). At the threshold 0 all is taken, and sums are exact.
/// Any thread.
/// </summary>
internal sealed class SampleBuffer
{
    public const int KeyBytesMax = 96;

    /// <summary>A slice aims at so many samples, by the load of the slice before it.</summary>
    private const int SamplesWanted = 400;

    /// <summary>
    /// Beyond half of the slots the load has risen. Each further sample then stands for a 48th of all before it, so the other half lasts for 40,000 times that load.
    /// </summary>
    private const int Capacity = 1024, GrowthDivisor = 48;

    /// <summary>Made for the first sample, so a node at rest has none.</summary>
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

    /// <param name="amount">Above 0.</param>
    /// <param name="threshold">The <see cref="Threshold"/> by which it was chosen.</param>
    /// <param name="method">See <see cref="LoadSample"/>.</param>
    /// <param name="user">See <see cref="LoadSample"/>.</param>
    /// <param name="origin">See <see cref="LoadSample"/>.</param>
    /// <param name="key">Is copied.</param>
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
            if (Volatile.Read(ref slot.Weight) is > 0 and var weight) samples.Add(new(weight, slot.Method, slot.User, slot.Origin, slot.Key[..slot.KeyLength].ToArray()));
        }
    }

    /// <summary>Only long after its slice has ended, and never during <see cref="CopyTo"/>.</summary>
    public void Reset(double threshold)
    {
        Filled.Clear();
        (_threshold, _sum, _taken) = (threshold, 0, 0);
    }

    private struct Slot
    {
        /// <summary>Written last; 0: the slot is not filled yet.</summary>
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
