using System.Buffers;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;

namespace DEngine.Protocol.Quotas;

/// <summary>
/// Sets the limits that a quota names, from feature level 0.5 on; one without a limit deletes its quota. A <see cref="StoreReply"/> answers it. That has not
/// succeeded if there was nothing to delete, or if there are <see cref="Quota.CountMax"/> others.
/// </summary>
internal static class QuotaCommand
{
    private const byte Kind = 16;

    public static bool IsIn(ReadOnlySpan<byte> command) => command is [Kind, ..];

    /// <summary>Total: any bytes give a quota without a <see cref="Quota.Mistake"/>, or null.</summary>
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
