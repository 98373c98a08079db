namespace DEngine.Protocol.Messages;

/// <summary>The reply that goes with <see cref="CommandStatus.StorageFull"/>. An empty one means the disk; clients of 0.2.0 do not read it.</summary>
internal static class FullCause
{
    public static ReadOnlySpan<byte> Memory => "memory"u8;

    public static bool IsMemory(ReadOnlySpan<byte> reply) => reply.SequenceEqual(Memory);
}
