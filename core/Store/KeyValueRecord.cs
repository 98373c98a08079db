using System.Runtime.CompilerServices;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Represents one key and its value, as of one revision. A record is immutable and owns its bytes, so any thread may keep it indefinitely. A change to the key
/// creates a new record.
/// </summary>
internal sealed class KeyValueRecord
{
    /// <summary>An array that begins with the key.</summary>
    private readonly byte[] _bytes;

    private readonly int _keyLength;

    internal KeyValueRecord(byte[] bytes, int keyLength, ReadOnlyMemory<byte> value, in RecordMetadata facts) =>
        (_bytes, _keyLength, Value, Facts) = (bytes, keyLength, value, facts);

    public ReadOnlyMemory<byte> Key => new(_bytes, 0, _keyLength);

    public ReadOnlyMemory<byte> Value { get; }

    /// <summary>Gets the index of the entry that created the key, or re-created it after a deletion. It is at least 1.</summary>
    public long CreateRevision => Facts.CreateRevision;

    /// <summary>Gets the index of the entry that last changed the key. It is at least <see cref="CreateRevision"/>.</summary>
    public long ModifyRevision => Facts.ModifyRevision;

    /// <summary>Gets the key's version, which is 1 when the key is created and increases by one with every change.</summary>
    public long Version => Facts.Version;

    /// <summary>Gets the ID of the lease whose end deletes the key, or 0 if the key has no lease.</summary>
    public long Lease => Facts.Lease;

    internal ReadOnlySpan<byte> KeyBytes => new(_bytes, 0, _keyLength);

    internal RecordMetadata Facts { get; }

    /// <summary>
    /// The hash of the key, and the applied index of the state that the record was read from. <see cref="RecentReads"/> sets it before it shares the record.
    /// </summary>
    internal (uint Hash, long AppliedIndex) Origin { get; set; }

    public override string ToString() => $"{Key.Length}-byte key, version {Version}, revisions {CreateRevision}..{ModifyRevision}";

    /// <summary>Returns a digest of the whole record. Equal records have equal digests on every machine.</summary>
    internal ulong Digest() => Facts.Digest(KeyBytes, Value.Span);

    /// <summary>Recreates a record from a snapshot.</summary>
    internal static KeyValueRecord Restore(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long createRevision, long modifyRevision, long version) =>
        new(key.ToArray(), key.Length, value.ToArray(), new RecordMetadata(createRevision, modifyRevision, version, Lease: 0));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal KeyValueEntry ToEntry() => Facts.ToEntry(Key, Value);
}
