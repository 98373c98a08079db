using System.Collections.Immutable;
using DEngine.Core.StateMachine.Quotas;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Services;

/// <summary>Hashes of one owner's idempotency keys that expire at the same time.</summary>
/// <param name="Owner">The first line of the owner's keys: see <see cref="RememberedKeys.KeyOf"/>.</param>
/// <param name="Until">The time after which the keys are forgotten.</param>
/// <param name="Hashes">The hashes in ascending order. They are never modified.</param>
internal sealed record KeyBlock(string Owner, TimeSpan Until, KeyHash[] Hashes);

/// <summary>
/// The idempotency keys whose replies have been evicted before their time, from feature level 0.9. A hash of each is kept, so that a late retry is not applied
/// again. Each owner has a list of sorted blocks. A new hash is appended as a block, and blocks of similar size are merged, so that the list stays short and
/// an addition copies little. Immutable.
/// </summary>
internal sealed record EvictedKeys
{
    /// <summary>Limits the work of one merge, and the size of a snapshot's piece.</summary>
    private const int BlockHashesMax = 1 << 16;

    /// <summary>A block is merged with the previous one unless that is more than this many times as long.</summary>
    private const int MergeRatio = 4;

    /// <summary>Expiration times are rounded up to this fraction of the maximum age, which is an hour by default.</summary>
    private const int PeriodsPerAge = 24;

    /// <summary>The event handlers that send one type of command keep at most the limit divided by this number.</summary>
    private const int HandlerDivisor = 16;

    private EvictedKeys()
    {
    }

    public static EvictedKeys Empty { get; } = new();

    public long Count { get; private init; }

    /// <summary>All blocks, by owner and then oldest first.</summary>
    public IEnumerable<KeyBlock> Blocks => ByOwner.Values.SelectMany(static own => own.Blocks);

    private ImmutableSortedDictionary<string, Owned> ByOwner { get; init; } = ImmutableSortedDictionary.Create<string, Owned>(StringComparer.Ordinal);

    /// <summary>No block expires before this time.</summary>
    private TimeSpan NextExpiration { get; init; } = TimeSpan.MaxValue;

    /// <summary>Returns whether an owner's key was evicted and has not expired.</summary>
    public bool Contains(string owner, string key, TimeSpan time)
    {
        if (!ByOwner.TryGetValue(owner, out Owned? own)) return false;
        var hash = KeyHash.Of(key);
        foreach (KeyBlock block in own.Blocks)
        {
            if (time <= block.Until && block.Hashes.AsSpan().BinarySearch(hash) >= 0) return true;
        }

        return false;
    }

    /// <summary>Returns whether an owner's new keys must be rejected. Expired keys do not count, because only an accepted key would remove them.</summary>
    public bool IsShareUsedUp(string owner, TimeSpan time, IdempotencyBounds bounds)
    {
        return IsUsedUpIn(this) && IsUsedUpIn(WithoutExpired(time));

        bool IsUsedUpIn(EvictedKeys keys) => OwnerShare.IsUsedUp(keys.OwnedBy(owner).Count, bounds.EvictedMax - keys.Count);
    }

    /// <summary>Adds a block from a snapshot.</summary>
    public EvictedKeys Restored(KeyBlock block) => Replaced(block.Owner, OwnedBy(block.Owner).Blocks.Add(block), block.Hashes.Length, block.Until);

    /// <param name="owner">The key's owner.</param>
    /// <param name="key">The key, without its owner.</param>
    /// <param name="appliedAt">The time of the key's command.</param>
    /// <param name="isOfHandler">
    /// Whether an event handler sent the key. A handler's commands are never rejected, so its oldest keys are dropped at the limit. A handler receives its
    /// events in order, and so retries only its newest keys.
    /// </param>
    /// <param name="bounds">The service's limits.</param>
    public EvictedKeys With(string owner, string key, TimeSpan appliedAt, bool isOfHandler, IdempotencyBounds bounds)
    {
        long period = Math.Max(1, bounds.AgeMax.Ticks / PeriodsPerAge);
        var until = new TimeSpan((((appliedAt + bounds.AgeMax).Ticks / period) + 1) * period);
        Owned own = OwnedBy(owner);
        KeyHash[] hashes = [KeyHash.Of(key)];
        ImmutableList<KeyBlock> blocks = own.Blocks;
        for (; blocks is [.., var last] && last.Until == until && IsWorthMerging(last.Hashes, hashes); blocks = blocks.RemoveAt(blocks.Count - 1))
            hashes = Merge(last.Hashes, hashes);

        long added = 1;
        for (; isOfHandler && blocks is [var oldest, ..] && own.Count + added > bounds.EvictedMax / HandlerDivisor; blocks = blocks.RemoveAt(0))
            added -= oldest.Hashes.Length;
        return Replaced(owner, blocks.Add(new KeyBlock(owner, until, hashes)), added, until);
    }

    public EvictedKeys WithoutExpired(TimeSpan time) =>
        time <= NextExpiration ? this : Blocks.Where(block => time <= block.Until).Aggregate(Empty, static (keys, block) => keys.Restored(block));

    private static bool IsWorthMerging(KeyHash[] earlier, KeyHash[] later) =>
        earlier.Length <= MergeRatio * later.Length && earlier.Length + later.Length <= BlockHashesMax;

    private static KeyHash[] Merge(KeyHash[] left, KeyHash[] right)
    {
        var merged = new KeyHash[left.Length + right.Length];
        for (int i = 0, j = 0; i + j < merged.Length;)
            merged[i + j] = j == right.Length || (i < left.Length && left[i].CompareTo(right[j]) <= 0) ? left[i++] : right[j++];
        return merged;
    }

    private Owned OwnedBy(string owner) => ByOwner.GetValueOrDefault(owner) ?? Owned.None;

    private EvictedKeys Replaced(string owner, ImmutableList<KeyBlock> blocks, long added, TimeSpan until)
    {
        var own = new Owned(OwnedBy(owner).Count + added, blocks);
        Invariant.Holds(own.Count >= blocks[^1].Hashes.Length && own.Count <= Count + added, "an owner's count covers its newest block", own.Count, Count);
        return this with { Count = Count + added, ByOwner = ByOwner.SetItem(owner, own), NextExpiration = until < NextExpiration ? until : NextExpiration };
    }

    private sealed record Owned(long Count, ImmutableList<KeyBlock> Blocks)
    {
        public static Owned None { get; } = new(0, []);
    }
}
