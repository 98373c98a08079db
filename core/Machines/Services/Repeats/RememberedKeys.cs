using System.Collections.Immutable;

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
}

/// <summary>The idempotency keys that one service remembers, within its <see cref="IdempotencyBounds"/>. Immutable.</summary>
internal sealed class RememberedKeys
{
    /// <summary>One command forgets at most so many keys for their age, so that the first one after a quiet day is not slow.</summary>
    private const int AgedPerCallMax = 8;

    private readonly ImmutableSortedDictionary<string, RememberedKey> _byKey;
    private readonly ImmutableList<RememberedKey> _inOrder;

    private RememberedKeys(ImmutableSortedDictionary<string, RememberedKey> byKey, ImmutableList<RememberedKey> inOrder, long bytes) =>
        (_byKey, _inOrder, Bytes) = (byKey, inOrder, bytes);

    public static RememberedKeys Empty { get; } = new(ImmutableSortedDictionary.Create<string, RememberedKey>(StringComparer.Ordinal), [], 0);

    public long Bytes { get; }

    /// <summary>The oldest first.</summary>
    public IReadOnlyList<RememberedKey> All => _inOrder;

    public static string KeyOf(string? caller, string idempotencyKey) => $"{caller?.Length}:{caller}\n{idempotencyKey}";

    public RememberedKey? Find(string key) => _byKey.GetValueOrDefault(key);

    public bool IsFullAt(TimeSpan time, IdempotencyBounds bounds) => Bytes > bounds.BytesMax && time - _inOrder[0].Time < bounds.AgeMin;

    /// <summary>Adds a call from a snapshot.</summary>
    public RememberedKeys Restored(RememberedKey call) => new(_byKey.Add(call.Key, call), _inOrder.Add(call), Bytes + call.Bytes);

    public RememberedKeys With(RememberedKey call, IdempotencyBounds bounds)
    {
        (ImmutableSortedDictionary<string, RememberedKey> byKey, long bytes, int count) = (_byKey.Add(call.Key, call), Bytes + call.Bytes, 0);
        foreach (RememberedKey oldest in _inOrder)
        {
            TimeSpan age = call.Time - oldest.Time;
            if (!(bytes > bounds.BytesMax && age >= bounds.AgeMin) && !(age > bounds.AgeMax && count < AgedPerCallMax)) break;
            (byKey, bytes, count) = (byKey.Remove(oldest.Key), bytes - oldest.Bytes, count + 1);
        }

        return new RememberedKeys(byKey, _inOrder.RemoveRange(0, count).Add(call), bytes);
    }
}
