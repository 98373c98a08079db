using System.Buffers;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;

namespace DEngine.Protocol.Quotas;

/// <summary>
/// Encodes the command that sets the limits which a quota specifies, from feature level 0.5 on. A command without any limit deletes the quota. The reply is a
/// <see cref="StoreReply"/>, which reports failure if there was nothing to delete, or if <see cref="Quota.CountMax"/> other quotas already exist.
/// </summary>
internal static class QuotaCommand
{
    private const byte Kind = 16;

    public static bool IsIn(ReadOnlySpan<byte> command) => command is [Kind, ..];

    /// <summary>Parses the command. Returns a quota that has no <see cref="Quota.ValidationError"/>, or null if the bytes are invalid. Never throws.</summary>
    public static Quota? TryRead(ReadOnlySpan<byte> command)
    {
        if (!IsIn(command)) return null;
        var fields = new FieldReader(command[1..].ToArray());
        var quota = Quota.Read(fields);
        return fields.IsComplete ? quota : null;
    }

    public static CommandBuffer Encode(Quota change)
    {
        var bytes = new ArrayBufferWriter<byte>();
        change.Write(new FieldWriter(bytes).Byte(Kind));
        return CommandBuffer.Copy(bytes.WrittenSpan);
    }
}
