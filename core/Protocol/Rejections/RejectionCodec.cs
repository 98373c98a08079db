using System.Buffers.Binary;
using System.Text;
using DEngine.Protocol.Client;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>
/// Encodes a <see cref="Rejection"/> as the reply that accompanies a rejection status: <c>[FE][u8 cause]</c> followed by <see cref="TaggedFields"/>.
/// Decoding never throws.
/// </summary>
internal static class RejectionCodec
{
    /// <summary>The maximum length of a text field, in characters. A subject may quote the caller's input, and the rejection must stay small.</summary>
    private const int TextLengthMax = 4096;

    private const byte Mark = 0xFE;

    // These values are sent on the wire, and must never change.
    private const byte NodeTag = 1, MachineTag = 2, SubjectTag = 3, AmountTag = 4, LimitTag = 5;

    public static byte[] Encode(this Rejection rejection)
    {
        (byte[] machine, byte[] subject) = (BytesOf(rejection.Machine), BytesOf(rejection.Subject));
        Span<byte> bytes = stackalloc byte[2 + (5 * TaggedFields.HeaderBytes) + (3 * sizeof(long)) + machine.Length + subject.Length];
        var body = new BodyWriter(bytes);
        body.Byte(Mark).Byte((byte)rejection.Cause);
        Write(ref body, NodeTag, rejection.Node.Value);
        if (machine.Length > 0) TaggedFields.Write(ref body, MachineTag, machine);
        if (subject.Length > 0) TaggedFields.Write(ref body, SubjectTag, subject);
        Write(ref body, AmountTag, rejection.Amount);
        Write(ref body, LimitTag, rejection.Limit);
        return bytes[..^body.Remaining].ToArray();
    }

    /// <summary>Decodes the rejection for an outcome, or returns null if the operation was or may have been applied.</summary>
    public static Rejection? Read(OperationOutcome outcome, ReadOnlySpan<byte> reply) => StatusOf(outcome) is { } status ? Read(status, reply) : null;

    /// <summary>Returns the rejection status that corresponds to an outcome, or null if the outcome is not a rejection.</summary>
    public static CommandStatus? StatusOf(OperationOutcome outcome) => outcome switch
    {
        OperationOutcome.NoLeader => CommandStatus.NoLeader,
        OperationOutcome.Overloaded => CommandStatus.Overloaded,
        OperationOutcome.Malformed => CommandStatus.Malformed,
        OperationOutcome.StorageFull => CommandStatus.StorageFull,
        _ => null,
    };

    /// <summary>Returns only the cause, without allocating. The reply to an applied command has no cause, whatever its bytes are.</summary>
    public static RejectionCause CauseIn(CommandStatus status, ReadOnlySpan<byte> reply) =>
        IsStated(status, reply) ? (RejectionCause)reply[1] : RejectionCause.Unstated;

    private static bool IsStated(CommandStatus status, ReadOnlySpan<byte> reply) =>
        status is CommandStatus.NoLeader or CommandStatus.Overloaded or CommandStatus.Malformed or CommandStatus.StorageFull && reply is [Mark, _, ..];

    private static Rejection Read(CommandStatus status, ReadOnlySpan<byte> reply)
    {
        var rejection = new Rejection(status, CauseIn(status, reply));
        for (var fields = new TaggedFields(IsStated(status, reply) ? reply[2..] : default); fields.TryNext(out byte tag, out ReadOnlySpan<byte> value);)
        {
            rejection = tag switch
            {
                NodeTag => rejection with { Node = new NodeId((uint)NumberIn(value)) },
                MachineTag => rejection with { Machine = Encoding.UTF8.GetString(value) },
                SubjectTag => rejection with { Subject = Encoding.UTF8.GetString(value) },
                AmountTag => rejection with { Amount = NumberIn(value) },
                LimitTag => rejection with { Limit = NumberIn(value) },
                _ => rejection,
            };
        }

        return rejection;
    }

    private static byte[] BytesOf(string text) => text.Length == 0 ? [] : Encoding.UTF8.GetBytes(text, 0, Math.Min(text.Length, TextLengthMax));

    private static long NumberIn(ReadOnlySpan<byte> value) => BinaryPrimitives.TryReadInt64LittleEndian(value, out long number) ? number : 0;

    private static void Write(ref BodyWriter body, byte tag, long number)
    {
        if (number == 0) return;
        Span<byte> value = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(value, number);
        TaggedFields.Write(ref body, tag, value);
    }
}
