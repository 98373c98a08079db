using System.Collections.Immutable;
using DEngine.Core.StateMachine.Quotas;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;

namespace DEngine.Core.StateMachine.Services;

/// <summary>The reply to a command that had an idempotency key.</summary>
/// <param name="Key">The idempotency key combined with the caller's name, so that users cannot read or block each other's replies.</param>
/// <param name="Fingerprint">The fingerprint of the command, which detects a key that is reused for a different command.</param>
/// <param name="Time">The time of the command's entry.</param>
/// <param name="Reply">The reply as JSON. It is never modified.</param>
internal sealed record RememberedKey(string Key, ulong Fingerprint, TimeSpan Time, byte[] Reply)
{
    /// <summary>The size of the key and the reply, plus an estimate for the objects that hold them.</summary>
    public int Bytes => (2 * Key.Length) + Reply.Length + 192;

    /// <summary>The key's position in the order in which this replica has received the keys. It is not saved.</summary>
    public long Number { get; init; }
}

/// <summary>
/// The idempotency keys that one service remembers, within its <see cref="IdempotencyBounds"/>. From feature level 0.5, space is freed at the expense of the
/// owner that uses the most, so a busy caller does not shorten the lifetime of a quiet caller's replies. From level 0.9, an evicted key is still
/// recognized: see <see cref="Evicted"/>. Immutable.
/// </summary>
internal sealed record RememberedKeys
{
    /// <summary>The maximum number of expired keys that one command removes, so that the first command after a quiet day is not slow.</summary>
    private const int AgedPerCallMax = 8;

    /// <summary>
    /// While keys that are too young to evict fill the size limit, the other owners share a reserve, which is the limit divided by this number.
    /// </summary>
    private const int ReserveDivisor = 4;

    private const char HandlerMark = '\0';

    private static readonly Comparer<RememberedKey> ByNumber = Comparer<RememberedKey>.Create(static (left, right) => left.Number.CompareTo(right.Number));

    private static readonly Comparer<Owned> BySize = Comparer<Owned>.Create(static (left, right) =>
        left.Bytes != right.Bytes ? left.Bytes.CompareTo(right.Bytes) : string.CompareOrdinal(left.Owner, right.Owner));

    private RememberedKeys()
    {
    }

    public static RememberedKeys Empty { get; } = new();

    public long Bytes { get; private init; }

    /// <summary>The keys whose replies are no longer kept. They do not count toward <see cref="Bytes"/>.</summary>
    public EvictedKeys Evicted { get; init; } = EvictedKeys.Empty;

    /// <summary>All keys that have their replies, oldest first.</summary>
    public IReadOnlyList<RememberedKey> All => InOrder;

    /// <summary>
    /// The bytes that each owner uses, largest first. The caller's name is empty for the keys of unauthenticated callers, and begins with a null character for
    /// those of an event handler.
    /// </summary>
    public IEnumerable<(string Caller, long Bytes)> BytesByOwner =>
        Owners.Reverse().Select(static own => (own.Owner[(own.Owner.IndexOf(':', StringComparison.Ordinal) + 1)..].TrimEnd('\n'), own.Bytes));

    private ImmutableSortedDictionary<string, RememberedKey> ByKey { get; init; } =
        ImmutableSortedDictionary.Create<string, RememberedKey>(StringComparer.Ordinal);

    private ImmutableList<RememberedKey> InOrder { get; init; } = [];

    private ImmutableSortedDictionary<string, Owned> ByOwner { get; init; } = ImmutableSortedDictionary.Create<string, Owned>(StringComparer.Ordinal);

    private ImmutableSortedSet<Owned> Owners { get; init; } = ImmutableSortedSet.Create<Owned>(BySize);

    private long NextNumber { get; init; }

    /// <summary>Returns the name under which the keys of event handlers are kept. No user can have that name.</summary>
    public static string HandlersOf(string commandName) => $"{HandlerMark}{commandName}";

    public static string KeyOf(string? caller, string idempotencyKey) => $"{caller?.Length}:{caller}\n{idempotencyKey}";

    public RememberedKey? Find(string key) => ByKey.GetValueOrDefault(key);

    /// <summary>Returns whether a command was applied under a caller's key, and its reply has been evicted.</summary>
    public bool IsEvicted(string? caller, string idempotencyKey, TimeSpan time) =>
        Evicted.Count > 0 && Evicted.Contains(KeyOf(caller, ""), idempotencyKey, time);

    /// <summary>Returns whether a new key of this caller must be rejected until some of the caller's evicted keys have expired.</summary>
    public bool HasTooManyEvicted(TimeSpan time, IdempotencyBounds bounds, string? caller) =>
        Evicted.Count > 0 && Evicted.IsShareUsedUp(KeyOf(caller, ""), time, bounds);

    /// <summary>
    /// Returns whether a new key of this caller must be rejected, because the caller has used up its share and no key can be evicted for it yet.
    /// </summary>
    public bool IsFullAt(TimeSpan time, IdempotencyBounds bounds, string? caller = null, FeatureLevel level = default) =>
        Bytes > bounds.BytesMax && KeysOfSameOwner(KeyOf(caller, "")) is var own
            && IsShareUsedUp(own, bounds) && FindKeyToEvict(own, time, bounds, level) is null;

    /// <summary>Adds a call from a snapshot.</summary>
    public RememberedKeys Restored(RememberedKey call)
    {
        call = call with { Number = NextNumber };
        Owned own = KeysOfSameOwner(call.Key);
        return Changed(own, own.Keys.Enqueue(call), call.Bytes, ByKey.Add(call.Key, call), InOrder.Add(call));
    }

    public RememberedKeys With(RememberedKey call, IdempotencyBounds bounds, FeatureLevel level = default)
    {
        RememberedKeys keys = Restored(call);
        if (Evicted.WithoutExpired(call.Time) is var unexpired && !ReferenceEquals(unexpired, Evicted)) keys = keys with { Evicted = unexpired };
        for (int count = 0; ; count++)
        {
            RememberedKey? forgotten = keys.Bytes > bounds.BytesMax ? keys.FindKeyToEvict(keys.KeysOfSameOwner(call.Key), call.Time, bounds, level) : null;
            if (forgotten is null && count < AgedPerCallMax && call.Time - keys.InOrder[0].Time > bounds.AgeMax) forgotten = keys.InOrder[0];
            if (forgotten is null || forgotten.Number == NextNumber) return keys;
            keys = keys.Without(forgotten);
            if (EntryRules.Of(level).RemembersEvictedKeys && call.Time - forgotten.Time <= bounds.AgeMax) keys = keys.WithHashOf(forgotten, bounds);
        }
    }

    private static string OwnerIn(string key) => key[..(key.IndexOf('\n', StringComparison.Ordinal) + 1)];

    private RememberedKeys WithHashOf(RememberedKey evicted, IdempotencyBounds bounds)
    {
        string owner = OwnerIn(evicted.Key);
        bool isOfHandler = owner[owner.IndexOf(':', StringComparison.Ordinal) + 1] == HandlerMark;
        return this with { Evicted = Evicted.With(owner, evicted.Key[owner.Length..], evicted.Time, isOfHandler, bounds) };
    }

    /// <summary>Returns the key to evict to make space for an owner's new key, or null if every candidate is too young.</summary>
    private RememberedKey? FindKeyToEvict(Owned writer, TimeSpan time, IdempotencyBounds bounds, FeatureLevel level)
    {
        if (!EntryRules.Of(level).SharesIdempotencyKeysFairly) return IfOld(InOrder[0]);
        return IfOld(Owners.Max!.Keys.Peek()) ?? (IsShareUsedUp(writer, bounds) ? IfOld(writer.Keys.Peek()) : null);

        RememberedKey? IfOld(RememberedKey key) => time - key.Time >= bounds.AgeMin ? key : null;
    }

    private bool IsShareUsedUp(Owned own, IdempotencyBounds bounds) =>
        OwnerShare.IsUsedUp(own.Bytes, (long)bounds.BytesMax + (bounds.BytesMax / ReserveDivisor) - Bytes);

    /// <summary>Returns the keys of the owner that is named in the first line of a key.</summary>
    private Owned KeysOfSameOwner(string key)
    {
        string owner = OwnerIn(key);
        return ByOwner.GetValueOrDefault(owner) ?? new Owned(owner, 0, []);
    }

    /// <param name="oldest">The oldest key of its owner.</param>
    private RememberedKeys Without(RememberedKey oldest)
    {
        Owned own = KeysOfSameOwner(oldest.Key);
        return Changed(own, own.Keys.Dequeue(), -oldest.Bytes, ByKey.Remove(oldest.Key), InOrder.RemoveAt(InOrder.BinarySearch(oldest, ByNumber)));
    }

    private RememberedKeys Changed(
        Owned before, ImmutableQueue<RememberedKey> ownKeys, long moreBytes,
        ImmutableSortedDictionary<string, RememberedKey> byKey, ImmutableList<RememberedKey> inOrder)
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

    /// <summary>The keys of one owner, oldest first.</summary>
    private sealed record Owned(string Owner, long Bytes, ImmutableQueue<RememberedKey> Keys);
}
