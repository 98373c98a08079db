using System.Collections.Immutable;
using DEngine.Core.StateMachine.Quotas;
using DEngine.Protocol.Identity;

namespace DEngine.Core.StateMachine.Services;

/// <summary>The reply to a command that had an idempotency key.</summary>
/// <param name="Key">Holds the caller's name beside the idempotency key, so users cannot read or block each other's replies.</param>
/// <param name="Fingerprint">Of the command, to notice a key that is used for another one.</param>
/// <param name="Time">Of the command's entry.</param>
/// <param name="Reply">As JSON. Never changed.</param>
internal sealed record RememberedKey(string Key, ulong Fingerprint, TimeSpan Time, byte[] Reply)
{
    /// <summary>Its data, and about what the objects around that take.</summary>
    public int Bytes => (2 * Key.Length) + Reply.Length + 192;

    /// <summary>Its place in the order in which this replica has got the keys. It is not saved.</summary>
    public long Number { get; init; }
}

/// <summary>
/// The idempotency keys that one service remembers, within its <see cref="IdempotencyBounds"/>. From feature level 0.5 on, room is made at the cost of the owner
/// that has most, so a busy caller does not shorten the life of a quiet one's keys. Immutable.
/// </summary>
internal sealed record RememberedKeys
{
    /// <summary>One command forgets at most so many keys for their age, so that the first one after a quiet day is not slow.</summary>
    private const int AgedPerCallMax = 8;

    /// <summary>While young keys fill the bound, the other owners share a reserve of this part of it.</summary>
    private const int ReserveShare = 4;

    private static readonly Comparer<RememberedKey> ByNumber = Comparer<RememberedKey>.Create(static (left, right) => left.Number.CompareTo(right.Number));

    private static readonly Comparer<Owned> BySize = Comparer<Owned>.Create(static (left, right) =>
        left.Bytes != right.Bytes ? left.Bytes.CompareTo(right.Bytes) : string.CompareOrdinal(left.Owner, right.Owner));

    private RememberedKeys()
    {
    }

    public static RememberedKeys Empty { get; } = new();

    public long Bytes { get; private init; }

    /// <summary>The oldest first.</summary>
    public IReadOnlyList<RememberedKey> All => InOrder;

    /// <summary>The largest owner first. The caller is empty for keys without a login, and begins with a zero character for a handler's.</summary>
    public IEnumerable<(string Caller, long Bytes)> BytesByOwner =>
        Owners.Reverse().Select(static own => (own.Owner[(own.Owner.IndexOf(':', StringComparison.Ordinal) + 1)..].TrimEnd('\n'), own.Bytes));

    private ImmutableSortedDictionary<string, RememberedKey> ByKey { get; init; } = ImmutableSortedDictionary.Create<string, RememberedKey>(StringComparer.Ordinal);

    private ImmutableList<RememberedKey> InOrder { get; init; } = [];

    private ImmutableSortedDictionary<string, Owned> ByOwner { get; init; } = ImmutableSortedDictionary.Create<string, Owned>(StringComparer.Ordinal);

    private ImmutableSortedSet<Owned> Owners { get; init; } = ImmutableSortedSet.Create<Owned>(BySize);

    private long NextNumber { get; init; }

    public static string KeyOf(string? caller, string idempotencyKey) => $"{caller?.Length}:{caller}\n{idempotencyKey}";

    public RememberedKey? Find(string key) => ByKey.GetValueOrDefault(key);

    /// <summary>Whether a new key of this caller is refused: the caller has its share, and no key may be forgotten for it yet.</summary>
    public bool IsFullAt(TimeSpan time, IdempotencyBounds bounds, string? caller = null, FeatureLevel level = default) =>
        Bytes > bounds.BytesMax && OwnedWith(KeyOf(caller, "")) is var own && HasItsShare(own, bounds) && ToForget(own, time, bounds, level) is null;

    /// <summary>Adds a call from a snapshot.</summary>
    public RememberedKeys Restored(RememberedKey call)
    {
        call = call with { Number = NextNumber };
        Owned own = OwnedWith(call.Key);
        return Changed(own, own.Keys.Enqueue(call), call.Bytes, ByKey.Add(call.Key, call), InOrder.Add(call));
    }

    public RememberedKeys With(RememberedKey call, IdempotencyBounds bounds, FeatureLevel level = default)
    {
        RememberedKeys keys = Restored(call);
        for (int count = 0; ; count++)
        {
            RememberedKey? forgotten = keys.Bytes > bounds.BytesMax ? keys.ToForget(keys.OwnedWith(call.Key), call.Time, bounds, level) : null;
            if (forgotten is null && count < AgedPerCallMax && call.Time - keys.InOrder[0].Time > bounds.AgeMax) forgotten = keys.InOrder[0];
            if (forgotten is null || forgotten.Number == NextNumber) return keys;
            keys = keys.Without(forgotten);
        }
    }

    /// <summary>The key that makes room for a new one of an owner; null: each is too young.</summary>
    private RememberedKey? ToForget(Owned writer, TimeSpan time, IdempotencyBounds bounds, FeatureLevel level)
    {
        if (level < FeatureLevel.Fifth) return IfOld(InOrder[0]);
        return IfOld(Owners.Max!.Keys.Peek()) ?? (HasItsShare(writer, bounds) ? IfOld(writer.Keys.Peek()) : null);

        RememberedKey? IfOld(RememberedKey key) => time - key.Time >= bounds.AgeMin ? key : null;
    }

    private bool HasItsShare(Owned own, IdempotencyBounds bounds) => OwnerShare.IsUsedUp(own.Bytes, (long)bounds.BytesMax + (bounds.BytesMax / ReserveShare) - Bytes);

    /// <summary>The keys of the owner that a key names in its first line.</summary>
    private Owned OwnedWith(string key)
    {
        string owner = key[..(key.IndexOf('\n', StringComparison.Ordinal) + 1)];
        return ByOwner.GetValueOrDefault(owner) ?? new Owned(owner, 0, []);
    }

    /// <param name="oldest">Of its owner.</param>
    private RememberedKeys Without(RememberedKey oldest)
    {
        Owned own = OwnedWith(oldest.Key);
        return Changed(own, own.Keys.Dequeue(), -oldest.Bytes, ByKey.Remove(oldest.Key), InOrder.RemoveAt(InOrder.BinarySearch(oldest, ByNumber)));
    }

    private RememberedKeys Changed(
        Owned before, ImmutableQueue<RememberedKey> ownKeys, long moreBytes, ImmutableSortedDictionary<string, RememberedKey> byKey, ImmutableList<RememberedKey> inOrder)
    {
        var after = new Owned(before.Owner, before.Bytes + moreBytes, ownKeys);
        return this with
        {
            Bytes = Bytes + moreBytes,
            ByKey = byKey,
            InOrder = inOrder,
            ByOwner = ownKeys.IsEmpty ? ByOwner.Remove(after.Owner) : ByOwner.SetItem(after.Owner, after),
            Owners = ownKeys.IsEmpty ? Owners.Remove(before) : Owners.Remove(before).Add(after),
            NextNumber = NextNumber + 1,
        };
    }

    /// <summary>The keys of one owner, the oldest first.</summary>
    private sealed record Owned(string Owner, long Bytes, ImmutableQueue<RememberedKey> Keys);
}
