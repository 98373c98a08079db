namespace DEngine.Protocol.Messages;

/// <summary>
/// The reply that may go with a refusal; clients of 0.2.0 do not read it. With <see cref="CommandStatus.StorageFull"/> it says that the disk is not the cause.
/// With <see cref="CommandStatus.Overloaded"/> it says that a snapshot or a compaction is about to make room.
/// </summary>
internal static class RefusalCause
{
    public static ReadOnlySpan<byte> Memory => "memory"u8;

    /// <summary>With <see cref="CommandStatus.StorageFull"/>: the command deletes more keys than a voter's memory takes at once. Clients of 0.3.0 blame the disk.</summary>
    public static ReadOnlySpan<byte> LargeDeletion => "deletion"u8;

    public static bool IsLargeDeletion(ReadOnlySpan<byte> reply) => reply.SequenceEqual(LargeDeletion);

    public static bool IsMemory(ReadOnlySpan<byte> reply) => reply.SequenceEqual(Memory);
}
