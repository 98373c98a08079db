using System.Buffers;
using System.Runtime.InteropServices;

namespace DEngine.Protocol.Client;

/// <summary>
/// Owns the payload of a command that this node's own state machine is known to be able to read, so that the leader need not check the command again.
/// <para>
/// The fact belongs to the memory and not to its bytes. No caller or peer can claim it, and every copy loses it: a command that is forwarded, retried or marked
/// with its caller is checked like any other.
/// </para>
/// </summary>
internal sealed class CheckedPayload : MemoryManager<byte>
{
    private readonly byte[] _bytes;

    private CheckedPayload(byte[] bytes) => _bytes = bytes;

    /// <summary>Returns a buffer that takes the place of the given one, and is known to be checked.</summary>
    /// <param name="command">A command in an array of its own. It must not change any more.</param>
    public static CommandBuffer Of(CommandBuffer command) =>
        MemoryMarshal.TryGetArray(command.Payload, out ArraySegment<byte> bytes) && bytes.Count == bytes.Array!.Length
            ? new CommandBuffer(new CheckedPayload(bytes.Array).Memory)
            : throw new ArgumentException("The command does not have an array of its own.", nameof(command));

    /// <summary>Returns whether a payload is that of a buffer from <see cref="Of"/>.</summary>
    public static bool Owns(ReadOnlyMemory<byte> payload) =>
        MemoryMarshal.TryGetMemoryManager(payload, out CheckedPayload? owner) && payload.Length == owner._bytes.Length;

    public override Span<byte> GetSpan() => _bytes;

    public override MemoryHandle Pin(int elementIndex = 0) => _bytes.AsMemory(elementIndex).Pin();

    public override void Unpin()
    {
        // The handle from Pin releases the array itself.
    }

    protected override bool TryGetArray(out ArraySegment<byte> segment)
    {
        segment = _bytes;
        return true;
    }

    protected override void Dispose(bool disposing)
    {
    }
}
