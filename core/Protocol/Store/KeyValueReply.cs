using System.Buffers;
using System.Buffers.Binary;

namespace DEngine.Protocol.KeyValue;

/// <summary>
/// Specifies whether a command was evaluated, or why it was rejected. The values are stored in sessions and sent on the wire, and must never change.
/// </summary>
internal enum KeyValueStatus : byte
{
    /// <summary>The command was evaluated; <see cref="KeyValueReply.Succeeded"/> says how it went.</summary>
    Ok = 1,

    /// <summary>The bytes are not a command. Nothing was changed.</summary>
    Invalid = 2,

    /// <summary>The put would take the store beyond its quota. Nothing was changed. From feature level 0.2 on.</summary>
    QuotaExceeded = 3,

    /// <summary>The command requires authentication, and has no valid credentials. Nothing was changed. From feature level 0.2 on.</summary>
    Unauthenticated = 4,

    /// <summary>The roles of the command's user do not allow it. Nothing was changed. From feature level 0.2 on.</summary>
    PermissionDenied = 5,
}

/// <summary>The store's reply to one <see cref="KeyValueCommand"/>. It has ten bytes: status, succeeded (0 or 1) and revision (u64, little-endian).</summary>
/// <param name="Status">Whether the command was evaluated, or why it was rejected.</param>
/// <param name="Succeeded">
/// True for a put, for a delete whose key existed, and for a compare-and-swap that set the value. False unless the status is Ok.
/// </param>
/// <param name="Revision">
/// The applied index at which the command was evaluated, whatever its outcome. If the command changed a key, this is the key's new revision. If not, a view
/// whose applied index is at least this value shows the state on which the command failed, or a later state.
/// </param>
internal readonly record struct KeyValueReply(KeyValueStatus Status, bool Succeeded, long Revision)
{
    /// <summary>Size of every reply in bytes.</summary>
    public const int Size = 10;

    /// <summary>Reads a reply. Never throws, whatever the input.</summary>
    public static bool TryRead(ReadOnlySpan<byte> source, out KeyValueReply reply)
    {
        reply = default;
        if (source.Length != Size || source[1] > 1) return false;
        var status = (KeyValueStatus)source[0];
        bool succeeded = source[1] == 1;
        long revision = BinaryPrimitives.ReadInt64LittleEndian(source[2..]);
        if (status is < KeyValueStatus.Ok or > KeyValueStatus.PermissionDenied || revision < 0) return false;
        if (succeeded && status != KeyValueStatus.Ok) return false;
        reply = new KeyValueReply(status, succeeded, revision);
        return true;
    }

    /// <summary>Writes the reply to the front of a span of at least <see cref="Size"/> bytes.</summary>
    /// <returns>The number of bytes written: <see cref="Size"/>.</returns>
    /// <exception cref="ArgumentException">The span is too small.</exception>
    public int Write(Span<byte> destination)
    {
        if (destination.Length < Size) throw new ArgumentException($"A reply needs {Size} bytes.", nameof(destination));
        destination[0] = (byte)Status;
        destination[1] = Succeeded ? (byte)1 : (byte)0;
        BinaryPrimitives.WriteInt64LittleEndian(destination[2..], Revision);
        return Size;
    }

    /// <summary>Writes the reply and advances the writer by <see cref="Size"/>.</summary>
    public void Write(IBufferWriter<byte> destination)
    {
        ArgumentNullException.ThrowIfNull(destination);
        destination.Advance(Write(destination.GetSpan(Size)));
    }
}
