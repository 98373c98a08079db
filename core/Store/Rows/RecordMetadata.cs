using System.Runtime.CompilerServices;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>The metadata of a version: everything except its key and value. A tombstone has only its <paramref name="ModifyRevision"/>.</summary>
internal readonly record struct RecordMetadata(long CreateRevision, long ModifyRevision, long Version, long Lease)
{
    public static RecordMetadata OfTombstone(long revision) => new(0, revision, 0, 0);

    /// <summary>Returns the metadata for a put that follows this version. The default instance represents a key that does not exist.</summary>
    /// <param name="revision">The revision of the put.</param>
    /// <param name="lease">The lease ID, or 0 for no lease.</param>
    public RecordMetadata Next(long revision, long lease) => new(Version == 0 ? revision : CreateRevision, revision, Version + 1, lease);

    public ulong Digest(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var hash = default(StateHash);
        AddTo(ref hash, key, value);
        return hash.Value();
    }

    /// <summary>Adds a record to a hash. A record without a lease has the same digest as at feature level 0.1.</summary>
    public void AddTo(ref StateHash hash, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        hash.Add(key);
        hash.Add(value);
        hash.Add((ulong)CreateRevision);
        hash.Add((ulong)ModifyRevision);
        hash.Add((ulong)Version);
        if (Lease != 0) hash.Add((ulong)Lease);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public KeyValueEntry ToEntry(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) =>
        new(key, value, ModifyRevision) { CreateRevision = CreateRevision, Version = Version, Lease = Lease };
}
