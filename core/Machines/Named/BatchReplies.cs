using System.Buffers;
using System.Buffers.Binary;

namespace DEngine.Core.StateMachine.Named;

/// <summary>
/// The reply to a batch: <c>[u16 length][bytes]</c> for each command. Sessions, receipts and the comparison of replicas treat it as one reply, so
/// <see cref="NamedStateMachine.ReplyBytesMax"/> limits the whole.
/// </summary>
internal static class BatchReplies
{
    /// <summary>The bytes that each reply takes in addition to its own.</summary>
    public const int OverheadBytes = sizeof(ushort);

    public static void Append(ArrayBufferWriter<byte> replies, ReadOnlySpan<byte> reply)
    {
        if (replies.WrittenCount > NamedStateMachine.ReplyBytesMax)
        {
            // The replies will be discarded, but replicas still compare them. A hash serves that purpose, and bounds the memory.
            var hash = default(StateHash);
            hash.Add(reply);
            BinaryPrimitives.WriteUInt64LittleEndian(replies.GetSpan(sizeof(ulong)), hash.Value());
            replies.Advance(sizeof(ulong));
            return;
        }

        // A length that does not fit belongs to a reply beyond the limit, which nobody reads.
        Span<byte> target = replies.GetSpan(OverheadBytes + reply.Length);
        BinaryPrimitives.WriteUInt16LittleEndian(target, (ushort)Math.Min(reply.Length, ushort.MaxValue));
        reply.CopyTo(target[OverheadBytes..]);
        replies.Advance(OverheadBytes + reply.Length);
    }

    /// <summary>Returns the reply to the first command, or as much of it as is there.</summary>
    public static ReadOnlySpan<byte> First(ReadOnlySpan<byte> replies) => BinaryPrimitives.TryReadUInt16LittleEndian(replies, out ushort length)
        ? replies.Slice(OverheadBytes, Math.Min(length, replies.Length - OverheadBytes))
        : default;

    /// <summary>Splits replies that a session has kept. The results refer to the given memory.</summary>
    public static ReadOnlyMemory<byte>[] Split(ReadOnlyMemory<byte> replies, int count)
    {
        var split = new ReadOnlyMemory<byte>[count];
        ReadOnlySpan<byte> bytes = replies.Span;
        for (int i = 0, at = 0; i < count; i++)
        {
            int length = BinaryPrimitives.ReadUInt16LittleEndian(bytes[at..]);
            split[i] = replies.Slice(at + OverheadBytes, length);
            at += OverheadBytes + length;
        }

        return split;
    }
}
