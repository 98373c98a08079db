using System.ComponentModel;
using System.Runtime.CompilerServices;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// One key with its value, as of one revision. Immutable and owning its bytes, so any thread may keep it for as long as it likes; a change of the key makes
/// a new record.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class KeyValueRecord
{
    /// <summary>Stands in <see cref="Previous"/> for versions that a compaction has dropped.</summary>
    internal static readonly KeyValueRecord Compacted = new(default, 0, default);

    /// <summary>Key and value in one array, because the garbage collector pays for each object. As memory, its length is known without a cache miss.</summary>
    private readonly ReadOnlyMemory<byte> _bytes;
    private readonly int _keyLength;

    /// <summary>The bytes are the key and then the value, and never change.</summary>
    internal KeyValueRecord(ReadOnlyMemory<byte> bytes, int keyLength, in RecordFacts facts) => (_bytes, _keyLength, Facts) = (bytes, keyLength, facts);

    public ReadOnlyMemory<byte> Key => _bytes[.._keyLength];

    public ReadOnlyMemory<byte> Value => _bytes[_keyLength..];

    /// <summary>Index of the entry that created the key (again, if it had been deleted); 1 and up.</summary>
    public long CreateRevision => Facts.CreateRevision;

    /// <summary>Index of the entry that last changed the key; at least <see cref="CreateRevision"/>.</summary>
    public long ModifyRevision => Facts.ModifyRevision;

    /// <summary>1 when the key is created, one more with every change.</summary>
    public long Version => Facts.Version;

    /// <summary>The lease whose end deletes the key; 0: none.</summary>
    public long Lease => Facts.Lease;

    internal ReadOnlySpan<byte> KeyBytes => Key.Span;

    /// <summary>The key and then the value.</summary>
    internal ReadOnlyMemory<byte> Bytes => _bytes;

    internal RecordFacts Facts { get; }

    /// <summary>The key was deleted at <see cref="ModifyRevision"/>. Only history holds such records.</summary>
    internal bool IsTombstone => Version == 0;

    /// <summary>The step of the transaction that made it, which orders the changes of one revision.</summary>
    internal int Step { get; init; }

    /// <summary>
    /// The version before; null: there was none. This is the one field of a record that is written after a publish: a compaction sets it to <see cref="Compacted"/>, so that
    /// memory is freed. A reader needs no fence for that, because either value gives a right answer: the old version, or "compacted".
    /// </summary>
    internal KeyValueRecord? Previous { get; set; }

    public override string ToString() => $"{KeyBytes.Length}-byte key, version {Version}, revisions {CreateRevision}..{ModifyRevision}";

    /// <summary>Digest of everything about it; equal records have equal ones on every machine.</summary>
    internal ulong Digest() => Facts.Digest(KeyBytes, Value.Span);

    internal static KeyValueRecord Create(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long revision) => Restore(key, value, revision, revision, 1);

    /// <summary>A record as it was, from a snapshot.</summary>
    internal static KeyValueRecord Restore(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long createRevision, long modifyRevision, long version) =>
        new((byte[])[.. key, .. value], key.Length, new RecordFacts(createRevision, modifyRevision, version, Lease: 0));

    /// <summary>This record with its value, for a store that keeps values elsewhere.</summary>
    /// <param name="bytes">Taken over. The value is behind room for the key.</param>
    internal KeyValueRecord WithStoredValue(byte[] bytes)
    {
        KeyBytes.CopyTo(bytes);
        return new KeyValueRecord(bytes, _keyLength, Facts);
    }

    internal static void PrefetchFields(KeyValueRecord? record) => Prefetch.Object(record, bytes: 72);

    internal void PrefetchBytes() => Prefetch.ArrayOf(_bytes);

    internal void AddTo(ref StateHash hash) => Facts.AddTo(ref hash, KeyBytes, Value.Span);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal KeyValueEntry ToEntry(bool withValue = true) =>
        new(Key, withValue ? Value : default, ModifyRevision) { CreateRevision = CreateRevision, Version = Version, Lease = Lease };
}

/// <summary>What a record has beside key and value. A tombstone has only its <paramref name="ModifyRevision"/>.</summary>
internal readonly record struct RecordFacts(long CreateRevision, long ModifyRevision, long Version, long Lease)
{
    public static RecordFacts OfTombstone(long revision) => new(0, revision, 0, 0);

    /// <param name="current">What the put replaces; null: the key does not exist.</param>
    /// <param name="revision">Of the put.</param>
    /// <param name="lease">0: none.</param>
    public static RecordFacts OfPut(KeyValueRecord? current, long revision, long lease) =>
        new(current?.CreateRevision ?? revision, revision, (current?.Version ?? 0) + 1, lease);

    public ulong Digest(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var hash = default(StateHash);
        AddTo(ref hash, key, value);
        return hash.Value();
    }

    /// <summary>A record without a lease has the digest that it has at feature level 0.1.</summary>
    public void AddTo(ref StateHash hash, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        hash.Add(key);
        hash.Add(value);
        hash.Add((ulong)CreateRevision);
        hash.Add((ulong)ModifyRevision);
        hash.Add((ulong)Version);
        if (Lease != 0) hash.Add((ulong)Lease);
    }
}
